"""Streams of lock events and of election results. The consumer pulls each item, so the client buffers nothing."""

import asyncio
import math
import random
from collections.abc import Awaitable, Callable
from contextlib import suppress

from ._dispatcher import REQUEST_TIMEOUT, Dispatcher
from ._errors import HoldfastError
from ._operation import Operation
from ._runtime import now, unless
from ._transport import EventStream, NoResponse
from ._types import Holder, LockEvent

_MAX_SILENCE = 20.0
"""A node sends an event at least every 15 seconds."""
_MAX_RECONNECT_DELAY = 0.25
_READINESS_TIMEOUT = 2.0


class Watch:
    """Resumes after the last event when its node fails, or when the client switches to another connection."""

    def __init__(self, dispatcher: Dispatcher, prefix: str) -> None:
        self._dispatcher = dispatcher
        self._query = {"words": "2", **({"prefix": prefix} if prefix else {})}
        self._events: EventStream | None = None
        self._moved = dispatcher.moved
        self._start_by = now() + REQUEST_TIMEOUT

    async def next(self) -> LockEvent:
        while True:
            if is_first := self._events is None:
                request = Operation("watch", self._query)
                self._events = (await self._dispatcher.call(request, deadline=self._start_by)).response.events
                self._moved = self._dispatcher.moved
            assert self._events is not None
            event = None
            with suppress(NoResponse):
                event = await unless([self._moved], self._events.read(), now() + _MAX_SILENCE)
            if event is not None and event.type != "cut-off":
                self._query["lastEventId"], self._start_by = event.id, math.inf
                if event.type == "at" and not is_first:
                    self._dispatcher.lifetime.spawn(self._leave_if_not_ready)
                return event
            self.close()
            await asyncio.sleep(random.uniform(0, _MAX_RECONNECT_DELAY))

    def close(self) -> None:
        if self._events is not None:
            self._events.close()
            self._events = None

    async def _leave_if_not_ready(self) -> None:
        """A partitioned node keeps its streams open, but has no new events. Its 503 makes the client fail over."""
        with suppress(HoldfastError):
            await self._dispatcher.call(Operation("ready", {}), deadline=now() + _READINESS_TIMEOUT)


class Observation:
    """Reads the leader whenever an event shows that it may have changed, because events lack the leader's value."""

    def __init__(self, dispatcher: Dispatcher, name: str, holders: Callable[[float], Awaitable[list[Holder]]]) -> None:
        self._watch = Watch(dispatcher, name)
        self._name = name
        self._holders = holders
        self._token: int | None = None
        """The token of the last reported leader, 0 if there was no leader, or None before the first report."""

    async def next(self) -> Holder | None:
        while True:
            event = await self._watch.next()
            is_change = event.name == self._name and event.type in ("granted", "released", "expired")
            if is_change or event.type in ("at", "gap"):
                leader = next(iter(await self._holders(REQUEST_TIMEOUT if self._token is None else math.inf)), None)
                previous, self._token = self._token, 0 if leader is None else leader.token
                if self._token != previous:
                    return leader

    def close(self) -> None:
        self._watch.close()
