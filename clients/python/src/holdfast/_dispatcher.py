"""Sends the pending operations on the active connection, and retries them until a node accepts or rejects them.

Every operation is idempotent or can be undone, so it can have several attempts in flight. The success of any attempt
completes it, but only the error of the latest does. Earlier attempts stay open: a node withdraws a waiter whose HTTP
request closes, unless a newer attempt has taken its place. The dispatcher never selects a node.
"""

import asyncio
import math
import random
from collections import OrderedDict
from collections.abc import Callable, Iterable
from typing import Protocol

from ._backlog_reports import BacklogReports
from ._diagnosis import Observations
from ._errors import HoldfastError, Overloaded, Unavailable, rejection
from ._latch import Latch
from ._lifetime import Lifetime
from ._loss_reports import LossReports
from ._manager.constants import NEVER
from ._manager.events import Load
from ._operation import LANES, Attempt, Call, Channel, Lane, Operation, Reply, StreamChannel
from ._runtime import now, unless, warn
from ._transport import Node, Response
from ._types import Diagnosis, Json

REQUEST_TIMEOUT = 10.0
"""How long to retry a request that does not wait for a lock."""
SURPLUS_TIMEOUT, SURPLUS_GRACE = 30.0, 1.0
"""How long an open and a closed client wait for a late response, and then for the request that undoes it."""

_RETRY_MILLIS, _RETRY_MILLIS_MAX, _FAILURE_RESET_MILLIS = 50, 1_000, 5_000
_MIN_TTL = 1.0
"""A shorter TTL does not shorten the timeouts any further."""
_WARN_AFTER, _RECENT_REPLY = 3.0, 1.0
_QUEUE_FULL = {"type": "/problems/overloaded", "limit": "load", "detail": "this client has too many requests queued"}
_ATTEMPTS_MAX, _MAX_LATE_ATTEMPTS, _MAX_UNDO_CALLS = 6, 128, 2


class Owner(Protocol):
    """What the dispatcher needs from the driver."""

    active: Channel | None
    failures: dict[Node, str]

    def record_failure(self, node: Node, error: str) -> None: ...
    def tick_soon(self) -> None: ...
    def disconnect_if_done(self) -> None: ...


class Dispatcher:
    def __init__(self, driver: Owner) -> None:
        self.lifetime = Lifetime()
        self.observations = Observations()
        self.losses = LossReports()
        self.backlog = BacklogReports(self._count_unsent_acquires, self._report_backlog)
        self.stream: StreamChannel | None = None
        """The active connection, if it is a stream."""
        self.moved: Latch[bool] = Latch()
        """Set, and replaced, when another connection becomes active."""
        self.messages = 0
        """How many messages have arrived on the connection that was active at the time."""
        self.acquires = 0
        """How many acquires have been granted, or rejected without a wait, since the last tick."""
        self.undo_calls = asyncio.Semaphore(_MAX_UNDO_CALLS)
        """Duplicates arise when the nodes are slow, so undoing them must add little load."""
        self._driver = driver
        self._requests: dict[Call, None] = {}
        """Also contains each wait whose poll is overdue."""
        self._waits: dict[Call, None] = {}
        self._queues: dict[Lane, OrderedDict[Call, None]] = {lane: OrderedDict() for lane in LANES}
        self._backoffs: dict[float, list[Attempt]] = {}
        """The failed attempts by delay. They share a timer, so that a batch is retried as a batch."""
        self._late_attempts: dict[Attempt, asyncio.Event] = {}
        self._replied_at = -math.inf
        self._is_flush_due = self._has_progress = self._has_new_wait = self._has_warned = False

    # For the callers

    async def call(
        self, operation: Operation | Callable[[], Operation], ttl: float = math.inf, deadline: float = math.inf
    ) -> Reply:
        """Returns a successful reply, or raises `Rejected`. At the deadline, raises `Unavailable` or `Overloaded`.

        A function is called for each attempt. `ttl` is that of the session, and limits the delay between attempts.
        """
        build = operation if callable(operation) else lambda: operation
        first, loop = build(), asyncio.get_running_loop()
        lane = Lane.WAIT if first.wait else Lane.OPEN if first.name == "open" else Lane.REQUEST
        call = Call(build, lane, ttl, deadline=deadline)
        timer = None if deadline == math.inf else loop.call_at(deadline, self._expire, call, first)
        try:
            self.submit(call)
            reply = await call.result
        except BaseException:
            self.finish(call)
            if not call.result.cancelled() and call.result.exception() is None:  # The cancellation came too late.
                call.result.result().operation.discard(call.result.result().response)
            raise
        finally:
            if timer is not None:
                timer.cancel()
        reply.raise_if_rejected()
        return reply

    def reject_unsent_acquires(self, problem: Json) -> None:
        for call in (*self._queues[Lane.OPEN], *self._queues[Lane.WAIT]):
            self.abort(call, rejection(dict(problem)))

    def report_loss(self, name: str, token: int, diagnosis: Diagnosis) -> None:
        """Losses that are noticed together share a report."""
        self.losses.add(name, token, diagnosis)
        asyncio.get_running_loop().call_soon(lambda: self.losses.send(self._driver.active))

    def submit(self, call: Call) -> None:
        self._driver.tick_soon()
        (self._waits if call.lane is Lane.WAIT else self._requests)[call] = None
        self._queues[call.lane][call] = None
        self.flush_soon()

    def finish(self, call: Call) -> None:
        """Forgets a call, and cancels it if it has no result."""
        call.result.cancel()
        for calls in self._requests, self._waits, self._queues[call.lane]:
            calls.pop(call, None)
        if call.pause is not None:
            call.pause.cancel()
        for attempt in call.in_flight.copy():
            if attempt.operation.undo is not None and len(self._late_attempts) < _MAX_LATE_ATTEMPTS:
                self._await_late_response(attempt)
            elif attempt.exchange is not None:  # On a stream, the response shows when the connection has drained.
                attempt.channel.remove(attempt)
        self._driver.disconnect_if_done()

    # For the driver

    @property
    def is_idle(self) -> bool:
        return not (self._requests or self._waits or self._late_attempts)

    @property
    def pending_except_renewals(self) -> int:
        return len(self._waits) + sum(call.lane in (Lane.REQUEST, Lane.OPEN) for call in self._requests)

    def tick(self, sessions: int, session_ttl: float, undrained: list[int]) -> Load:
        """Summarizes the pending operations. While connected, the cost does not depend on the number of waits."""
        time, requests = now(), self._requests
        if stuck := requests or (self._waits if self._driver.active is None else None):
            self._warn_if_stuck(next(iter(stuck)))
        leases = [call.lease_left(time) for call in requests if call.lane is Lane.RENEWAL]
        deadlines = [call.deadline for call in (*requests, *self._waits)] if self._driver.active is None else []
        load = Load(
            sessions=sessions,
            waits=len(self._waits),
            requests=len(requests),
            renewals=len(leases),
            acquires=self.acquires,
            has_progress=self._has_progress,
            has_new_wait=self._has_new_wait,
            oldest_millis=_millis(time - min((call.first_sent_at for call in requests), default=time)),
            ttl_millis=_millis(max(_MIN_TTL, min([session_ttl, *(call.ttl for call in requests)]))),
            lease_millis=_millis(min(leases, default=math.inf)),
            deadline_millis=_millis(min(deadlines, default=math.inf) - time),
            undrained=undrained,
        )
        self.acquires = 0
        self._has_progress = self._has_new_wait = False
        return load

    def switched(self, resends_unanswered: bool) -> None:
        for call in (*self._requests, *self._waits):
            call.failures = 0
        self.resend(call for call in self._requests if resends_unanswered or call.latest not in call.in_flight)
        self.resend(self._waits)
        self._has_progress = False
        moved, self.moved = self.moved, Latch()
        moved.set(True)

    def resend_unanswered(self, age: float) -> None:
        attempts = [each for call in self._requests for each in call.in_flight if each is call.latest]
        self.resend(each.call for each in attempts if now() - each.sent_at >= age and self._may_duplicate(each))

    def end_backoffs(self) -> None:
        for attempts in self._backoffs.values():
            self.retry(attempts)

    # For the connections

    def resend(self, calls: Iterable[Call]) -> None:
        """Queues the calls ahead of the backlog, in the given order."""
        for call in reversed(list(calls)):
            if call.pause is None and not call.result.done():
                self._queues[call.lane][call] = None
                self._queues[call.lane].move_to_end(call, last=False)
        self.flush_soon()

    def retry(self, attempts: Iterable[Attempt]) -> None:
        """Resends the operations, unless they have newer attempts."""
        self.resend(attempt.call for attempt in attempts if attempt is attempt.call.latest)

    def flush_soon(self) -> None:
        if not self._is_flush_due and any(self._queues.values()):
            asyncio.get_running_loop().call_soon(self._flush)
            self._is_flush_due = True

    def poll_overdue(self, attempt: Attempt) -> None:
        """Counts a wait as an unanswered request until it is resent. HTTP has no pings that would show the fault."""
        if attempt is attempt.call.latest and attempt.call in self._waits:
            self._requests[attempt.call] = None
            self._driver.tick_soon()

    def received(self, attempt: Attempt, response: Response) -> None:
        call, operation = attempt.call, attempt.operation
        is_success = response.status < 300 and response.status != 202
        is_decided = operation.is_decided_by(response)
        if attempt is call.latest and (not is_decided or (operation.name == "renew" and response.status in (401, 403))):
            self.observations.record(attempt.channel.node, response)
        if not is_decided:
            operation.discard(response)
            self.failed(attempt, response.summary, response if response.status == 429 else None)
        elif call.result.done() or not (is_success or attempt is call.latest):
            operation.discard(response)
        else:
            call.result.set_result(Reply(operation, response, attempt.sent_at))
            call.latest = None  # Breaks a reference cycle.
            if response.status != 202:
                self._record_progress(attempt)
            self.finish(call)

    def removed(self, attempt: Attempt) -> None:
        if attempt in self._late_attempts:
            self._late_attempts[attempt].set()
        self.flush_soon()

    def failed(self, attempt: Attempt, error: str, limit: Response | None = None) -> None:
        """Retries after a transient error. `limit` is the response if its status is 429."""
        call, loop = attempt.call, asyncio.get_running_loop()
        if attempt is not call.latest or call.result.done():
            return
        if now() - attempt.sent_at >= _FAILURE_RESET_MILLIS / 1000:
            call.backoff = call.failures = 0
        call.error, call.failures = error, (call.failures + 1 if limit is None else 0)
        longest = min(_RETRY_MILLIS_MAX / 1000, max(call.ttl, _MIN_TTL) / 6)
        backoff = call.backoff = min(2 * call.backoff or _RETRY_MILLIS / 1000, longest)
        if limit is not None and limit.body.get("type") == "/problems/overloaded":
            call.overloaded = limit.body, now() + limit.retry_after * 1.2 + REQUEST_TIMEOUT / 2
        if limit is not None and attempt.operation.name != "renew":  # The limits of an account apply at every node.
            self._queues[call.lane].pop(call, None)
            call.first_sent_at = math.inf
            call.pause = loop.call_later(max(limit.retry_after, backoff) * random.uniform(1, 1.2), self._unpause, call)
        else:
            if backoff not in self._backoffs:
                loop.call_later(backoff * random.uniform(0.5, 1), lambda: self.retry(self._backoffs.pop(backoff)))
            self._backoffs.setdefault(backoff, []).append(attempt)
        self._driver.record_failure(attempt.channel.node, error)
        self._warn_if_stuck(call)
        if call.failures >= 2:
            attempt.channel.report_failing()

    def abort(self, call: Call, error: Exception) -> None:
        """Ends a call for which a retry would not help: for example, an argument cannot be encoded."""
        if not call.result.done():
            call.result.set_exception(error)
            self.finish(call)

    def _expire(self, call: Call, operation: Operation) -> None:
        if call.result.done():
            return
        error = self._error(call)
        if operation.name in ("open", "acquire") and isinstance(error, Overloaded) and error.problem == _QUEUE_FULL:
            self.backlog.add_failure()
        self.abort(call, error)

    def _unpause(self, call: Call) -> None:
        call.pause = None
        self.resend([call])

    def _flush(self) -> None:
        """A backlog stays in the queues, and not in a socket, where renewals could not overtake it."""
        self._is_flush_due = False
        if (channel := self._driver.active) is not None:
            for lane, queue in self._queues.items():
                while queue and channel.has_room(lane):
                    self._send(channel, queue.popitem(last=False)[0])
            channel.flush()
        self.backlog.update()

    def _count_unsent_acquires(self) -> int:
        return len(self._queues[Lane.OPEN]) + len(self._queues[Lane.WAIT])

    def _report_backlog(self, fields: Json) -> None:
        if self.stream is not None:
            self.stream.report_backlog(fields)

    def _may_duplicate(self, attempt: Attempt) -> bool:
        """On the active stream, a second copy adds load, and helps only a renewal whose first copy has failed."""
        is_active_stream = self.stream is not None and attempt.channel is self._driver.active
        return attempt.call.lane is Lane.RENEWAL or attempt.exchange is not None or not is_active_stream

    def _send(self, channel: Channel, call: Call) -> None:
        if call.result.done():  # The caller has been cancelled, and is about to finish the call.
            return
        if (operation := call.build()) is None:
            self.finish(call)
            return
        attempt = call.latest = Attempt(call, operation, channel, now(), is_first=call.latest is None)
        call.first_sent_at = min(call.first_sent_at, attempt.sent_at)
        if len(call.in_flight) == _ATTEMPTS_MAX:
            # The oldest attempt stays open. Otherwise, no attempt would last long enough if all nodes were slow.
            call.in_flight[1].channel.remove(call.in_flight[1])
        if operation.wait is not None:
            self._requests.pop(call, None)
            self._has_new_wait |= not (operation.wait.is_resumed and attempt.is_first)
        if operation.attempts is not None:
            operation.attempts.value += 1
        channel.send(attempt)

    def _record_progress(self, attempt: Attempt) -> None:
        self._replied_at, self._has_warned = now(), False
        if attempt.channel is self._driver.active:
            self._has_progress = True
            self._has_new_wait &= attempt.call.lane is Lane.WAIT

    def _await_late_response(self, attempt: Attempt) -> None:
        """Keeps an attempt open after its call has ended, because only the response identifies what to undo."""

        async def wait() -> None:
            try:
                await unless((), answered.wait(), now() + SURPLUS_TIMEOUT)
            finally:
                attempt.channel.remove(attempt)
                del self._late_attempts[attempt]
                self._driver.disconnect_if_done()

        if attempt not in self._late_attempts:
            answered = self._late_attempts[attempt] = asyncio.Event()
            self.lifetime.spawn(wait, SURPLUS_GRACE)

    def _warn_if_stuck(self, call: Call) -> None:
        call.warn_at = min(call.warn_at, now() + _WARN_AFTER)
        if now() >= max(call.warn_at, self._replied_at + _WARN_AFTER) and not self._has_warned:
            self._has_warned = True
            warn("%s; still trying", self._error(call))

    def _error(self, call: Call) -> HoldfastError:
        if call.overloaded is not None and now() < call.overloaded[1]:
            return Overloaded(call.overloaded[0])
        if call.latest is None and self._driver.active is not None and now() - self._replied_at < _RECENT_REPLY:
            return Overloaded(dict(_QUEUE_FULL))
        failures = dict(self._driver.failures)
        if call.latest is not None:
            failures.setdefault(call.latest.channel.node, call.error)
        errors = ", ".join(f"{node} ({error})" for node, error in failures.items())
        return Unavailable(f"no node is available: {errors or 'earlier requests have had no response'}")


def _millis(seconds: float) -> int:
    return round(max(0, min(seconds * 1000, NEVER)))
