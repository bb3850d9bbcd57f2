"""The part of a lock that the blocking API and the asyncio API share. None of its methods waits for the cluster."""

import os
from collections.abc import Callable
from functools import partial
from typing import Any, Self

from ._errors import Aborted, LockLost
from ._latch import Latch
from ._reentry import Reentry
from ._runtime import call_soon, log
from ._session import Session
from ._types import LossReason, Notice


class BaseLock:
    """A lock that was granted. It is renewed in the background until it is released or lost."""

    def __init__(self, session: Session, cluster: object) -> None:
        self._session = session
        self._cluster = cluster
        self._pid = os.getpid()
        self._reentry: Reentry | None = None
        self._entry: tuple[BaseLock, Callable[[], bool]] | None = None
        """For a reentrant block that has not begun: the enclosing handle, and whether the statement has ended."""
        self._is_inner = False
        """Whether the handle belongs to a block that has reentered the lock."""
        self._has_released = False
        self._is_detached = False
        """Whether the handle's block has ended, while another block keeps the lock."""
        self._subscriptions: list[tuple[Latch[Any], Callable[[], object]]] = []

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r} token={self.token} {self._loss or 'held'}>"

    @property
    def name(self) -> str:
        return self._session.name

    @property
    def token(self) -> int:
        """The fencing token. Send it with every write, so that the resource can reject an earlier holder."""
        return self._session.token

    @property
    def held(self) -> bool:
        return self._loss is None

    @property
    def remaining(self) -> float:
        """Seconds until the lock is lost, if no further renewal succeeds."""
        return self._session.remaining if self.held else 0

    @property
    def notice(self) -> Notice | None:
        """The revocation notice, if one has arrived. The holder should finish its step and release the lock."""
        return self._session.noticed.value

    def check(self) -> None:
        """Raises `LockLost` unless the lock is held, and `Aborted` after the client's `abort`.

        It only reads the clock, so call it before every step.
        """
        if (reason := self._loss) is not None:
            raise self._session.error(reason)
        if self._is_aborted:
            raise Aborted

    def beat(self) -> None:
        """Reports that the work has made progress. See the `progress` option."""
        self._session.beat()

    def on_lost(self, callback: Callable[[LockLost], object]) -> None:
        """Calls `callback` once when the lock is lost, or now if it is lost already. A release is not a loss."""
        dispatch = self._dispatcher()

        def notify() -> None:
            if (reason := self._loss) is not None and reason is not LossReason.RELEASED:
                dispatch(partial(callback, self._session.error(reason)))

        if self.held:
            self._when_stopped(notify)
        else:
            notify()

    def on_notice(self, callback: Callable[[Notice], object]) -> None:
        """Calls `callback` once when a revocation notice arrives, or now if one has arrived already."""
        dispatch = self._dispatcher()
        self._subscribe(self._session.noticed, lambda: self.notice and dispatch(partial(callback, self.notice)))

    def _dispatcher(self) -> Callable[[Callable[[], object]], object]:
        """Returns a function that runs an application callback outside the I/O loop."""
        raise NotImplementedError

    def _when_stopped(self, callback: Callable[[], object]) -> None:
        self._subscribe(self._session.signaled, callback)

    def _subscribe(self, latch: Latch[Any], callback: Callable[[], object]) -> None:
        if not self._is_detached:
            self._subscriptions.append((latch, callback))
            latch.subscribe(callback)

    @property
    def _loss(self) -> LossReason | None:
        if self._is_detached:
            return LossReason.RELEASED
        if os.getpid() != self._pid:
            return LossReason.FORKED
        return self._session.loss

    @property
    def _is_aborted(self) -> bool:
        return self._session.aborted.value is not None

    @property
    def _is_abandoned(self) -> bool:
        """Whether the `with` statement of this handle has ended."""
        return self._session.is_abandoned() if self._reentry is None else not self._reentry.is_running(self)

    @property
    def _may_release(self) -> bool:
        return os.getpid() == self._pid and (self._reentry is None or self._reentry.is_unused())

    @property
    def _is_releasing(self) -> bool:
        return self._may_release and self._session.ended.value is None

    def _share(self, outer: BaseLock, has_ended: Callable[[], bool]) -> Self:
        """Makes this the handle of a reentrant block inside the block of `outer`."""
        self._reentry = outer._reentry = outer._reentry or Reentry(outer)
        self._entry, self._is_inner = (outer, has_ended), True
        return self

    def _begin(self, worker: object) -> None:
        """Starts the handle's block. A reentrant block raises `LockLost` if the enclosing one has released the lock."""
        if self._reentry is None:
            self._session.worker, self._session.keeps = worker, True
        elif self._entry is not None:
            (outer, has_ended), self._entry = self._entry, None
            self._reentry.enter(self, has_ended)
            if outer._has_released or outer._is_abandoned:
                raise self._session.error(LossReason.RELEASED)

    def _release(self) -> None:
        """Ends the use of this handle, and starts the release unless another block still uses the lock."""
        if self._reentry is not None:
            self._reentry.leave(self)
        self._release_if_unused()
        if self._reentry is not None and self.held:
            self._is_detached = True
            while self._subscriptions:
                latch, callback = self._subscriptions.pop()
                latch.unsubscribe(callback)

    def _release_if_unused(self) -> None:
        """If the caller is interrupted halfway, the renewer completes the release."""
        if self._may_release:
            self._session.lose(LossReason.RELEASED)
            call_soon(self._session.end)

    def _release_now(self) -> None:
        # A reentrant block that fails must not cancel the minimum hold of the enclosing one.
        if not self._is_inner or self._is_aborted:
            self._session.keeps = False
        self._release()

    def _release_explicitly(self, keep: bool | None) -> None:
        session = self._session
        if not self._is_detached and session.is_renewed:
            session.keeps = not (session.has_block or self._is_aborted) if keep is None else keep
        self._has_released = True
        self._release_if_unused()

    def _is_own_loss(self, error: BaseException | None) -> bool:
        return isinstance(error, LockLost) and (error.name, error.token) == (self.name, self.token)

    def _should_campaign_again(self, error: LockLost) -> bool:
        is_lost = self._is_own_loss(error) and error.reason is not LossReason.RELEASED
        if is_lost and error.__cause__ is not None:  # No caller will receive this error.
            log.warning("%s, and the leader's work has failed", error, exc_info=error.__cause__)
        return is_lost
