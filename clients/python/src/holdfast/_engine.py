"""The core that `Client` and `AsyncClient` share. Only `abort` and `covers` run outside the I/O loop."""

import math
import os
from collections.abc import Callable
from functools import partial
from typing import Any, Protocol

from ._acquire_window import AcquireWindow
from ._acquisition import Acquisition, Caller, hold_back_limit
from ._claim import Claim
from ._dispatcher import REQUEST_TIMEOUT
from ._driver import Driver
from ._errors import ClientClosed, Unauthenticated
from ._lifetime import Lifetime
from ._operation import Operation
from ._renewer import Renewer
from ._runtime import Job, call_soon, now, unless
from ._session import Session
from ._session_pool import SessionPool
from ._types import Holder, LockEvent
from ._watch import Observation, Watch


class Engine:
    def __init__(self, driver: Driver, label: str) -> None:
        self._driver = driver
        self._dispatcher = driver.dispatcher
        self._lifetime = self._dispatcher.lifetime
        self._pool = driver.pool = SessionPool(self._dispatcher, label, lambda: driver.is_repeating)
        self._window = AcquireWindow(self._lifetime, self._dispatcher.backlog)
        self._renewer = driver.sessions = Renewer(self._dispatcher, self._pool)

    def covers(self, claim: Claim, session: Session) -> bool:
        return session.covers(self._dispatcher, claim.names[0], claim.mode)

    def admit(self, job: Job[Any], claim: Claim, caller: Caller) -> None:
        """Launches a job that calls `acquire`, as soon as the window has capacity."""
        self._window.submit(job, next(iter(claim.names), ""), hold_back_limit(claim), caller)

    async def acquire(self, claim: Claim, caller: Caller, held_back: float = 0) -> list[Session]:
        """`held_back` is the time since `admit`, which counts toward the timeouts."""
        clusters = self._driver.clusters
        acquisition = Acquisition(self._dispatcher, self._renewer, self._pool, clusters, claim, caller, held_back)
        try:
            return await self._lifetime.while_open(acquisition.run, is_abortable=True)
        except Unauthenticated as error:  # The rejection is final, so the backlog would fail too, one by one.
            self._window.reject_held_back(error.problem)
            self._dispatcher.reject_unsent_acquires(error.problem)
            raise

    async def holders(self, name: str, timeout: float = REQUEST_TIMEOUT) -> list[Holder]:
        get = Operation("get", {"name": name})
        reply = await self._lifetime.while_open(partial(self._dispatcher.call, get, deadline=now() + timeout))
        return [Holder._parse(holder) for holder in reply.body["holders"]]

    async def check(self, name: str, token: int) -> bool:
        check = Operation("check", {"name": name, "token": token})
        reply = await self._lifetime.while_open(partial(self._dispatcher.call, check, deadline=now() + REQUEST_TIMEOUT))
        return reply.body["valid"] is True

    def watch(self, prefix: str) -> Stream[LockEvent]:
        return Stream(self._lifetime, lambda: Watch(self._dispatcher, prefix))

    def observe(self, name: str) -> Stream[Holder | None]:
        return Stream(self._lifetime, lambda: Observation(self._dispatcher, name, partial(self.holders, name)))

    async def renew_all(self) -> None:
        sessions = list(self._renewer.sessions)
        await self._renewer.renew(sessions)
        for session in sessions:
            session.notify_if_lost()

    def abort(self) -> None:
        self._lifetime.abort()

    async def close(self, worker: object = None, timeout: float = math.inf) -> None:
        """Signals all holders, and waits for their work to end, except for the work of the calling `worker`."""
        self._lifetime.closed.set(True)
        sessions = list(self._renewer.sessions)
        for session in sessions:
            session.close()
            if session.needs_end:
                session.end()
        self._dispatcher.losses.send(self._driver.active)
        self._pool.clear()
        self._driver.transport.close()
        others = [session for session in sessions if session.worker is None or session.worker != worker]
        await unless((), self._drain(others), now() + timeout)
        await self._driver.close()

    async def _drain(self, sessions: list[Session]) -> None:
        """Waits for the work of each session, and then for the releases. Later renewals do not extend the wait."""
        for session, deadline in [(session, session.expires_at) for session in sessions]:
            await session.ending.wait_async(deadline - now())
        await self._lifetime.drain()


class _Source[T](Protocol):
    async def next(self) -> T: ...

    def close(self) -> None: ...


class Stream[T]:
    """A watch or an observation. Any thread can create it; it connects when the first item is requested."""

    def __init__(self, lifetime: Lifetime, start: Callable[[], _Source[T]]) -> None:
        self._lifetime = lifetime
        self._start = start
        self._source: _Source[T] | None = None
        self._is_reading = False
        self._pid = os.getpid()

    async def next(self) -> T:
        if os.getpid() != self._pid:
            raise ClientClosed("the stream belongs to the process from which this one was forked")
        if self._source is None:
            self._source = self._start()
            self._lifetime.closed.subscribe(self._close)
        self._is_reading = True
        try:
            return await self._lifetime.while_open(self._source.next)
        except BaseException:
            self._source.close()
            raise
        finally:
            self._is_reading = False
            if self._lifetime.closed.value:  # The item arrived while the client was being closed.
                self._close()

    def close(self) -> None:
        """Any thread can call this, after it has cancelled a pending `next`."""
        if os.getpid() == self._pid:
            call_soon(self._close)

    def _close(self) -> None:
        self._lifetime.closed.unsubscribe(self._close)
        # A cancelled `next` closes the connection itself, once the loop has stopped polling it.
        if self._source is not None and not self._is_reading:
            self._source.close()
