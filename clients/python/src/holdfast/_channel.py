"""What both kinds of connection share: the attempts in flight, draining, and the encoding of an operation as HTTP.

A stream needs that encoding for watches, and for operations that do not fit into a message.
"""

import asyncio
import math
from abc import abstractmethod
from collections.abc import Coroutine
from typing import Any, Protocol

from ._dispatcher import Dispatcher, Owner
from ._manager.constants import BUSY_TICK_MILLIS, HTTP_WAIT_MILLIS
from ._manager.events import ConnectionEvent, Failure
from ._operation import LANES, Attempt, Channel, Lane, Name
from ._runtime import Tasks, now
from ._transport import MIN_POLL, OLDEST_RELEASE, RENEW, Node, NoResponse, Request, Response, Transport, poll_fields

ROUTES: dict[Name, tuple[str, str]] = {
    "open": ("POST", "/v1/sessions"),
    "renew": ("POST", RENEW),
    "end": ("POST", "/v1/sessions/end"),
    "acquire": ("POST", "/v1/locks/acquire"),
    "release": ("POST", "/v1/locks/release"),
    "check": ("POST", "/v1/locks/check"),
    "get": ("GET", "/v1/lock"),
    "watch": ("GET", "/v1/events"),
    "ready": ("GET", "/readyz"),
}
_DRAIN_MILLIS, _LONG_POLL_MILLIS, _POLL_GRACE_MILLIS = 30_000, 30_000, 500


class Sessions(Protocol):
    """What the driver and its connections need from the owner of the sessions."""

    def summarize(self) -> tuple[int, float]:
        """Returns the number of sessions in use, and their shortest TTL."""

    def renew_in_use(self, skips_pending: bool) -> None: ...
    def renew_one_waiter(self) -> None: ...
    def fetch_notice(self, session_id: str) -> None: ...


class ChannelOwner(Owner, Protocol):
    """What a connection needs from the driver."""

    dispatcher: Dispatcher
    sessions: Sessions
    transport: Transport
    tasks: Tasks
    channels: dict[int, BaseChannel]

    def report(self, event: ConnectionEvent) -> None: ...
    def report_closed(self, id: int, node: Node, failure: Failure, error: Response | NoResponse) -> None: ...
    def confirm_rejection(self, id: int, node: Node, response: Response) -> bool: ...
    def record_cluster(self, node: Node, cluster: str | None) -> None: ...


class BaseChannel(Channel):
    """The driver's side of one of the manager's connections."""

    def __init__(self, driver: ChannelOwner, id: int, node: Node) -> None:
        self.id = id
        self.node = node
        self.is_closed = False
        self._driver = driver
        self._dispatcher = driver.dispatcher
        self._loop = asyncio.get_running_loop()
        self._attempts: dict[Lane, dict[Attempt, None]] = {lane: {} for lane in LANES}
        self._exchanges: dict[Lane, dict[asyncio.Task[None], int]] = {lane: {} for lane in LANES}
        """The HTTP requests in flight, and the number of attempts that still need each."""
        self._drain_timer: asyncio.TimerHandle | None = None
        self._failing_at = -math.inf

    @abstractmethod
    def _write(self, attempt: Attempt) -> None: ...

    @property
    def has_requests(self) -> bool:
        return any(attempts for lane, attempts in self._attempts.items() if lane is not Lane.WAIT)

    @property
    def is_draining(self) -> bool:
        return self._drain_timer is not None

    def send(self, attempt: Attempt) -> None:
        self._attempts[attempt.call.lane][attempt] = None
        attempt.call.in_flight.append(attempt)
        self._write(attempt)

    def remove(self, attempt: Attempt) -> None:
        """Stops awaiting a response, and closes an HTTP request that no other attempt needs."""
        call, exchange = attempt.call, attempt.exchange
        if attempt not in call.in_flight:
            return
        call.in_flight.remove(attempt)
        del self._attempts[call.lane][attempt]
        if exchange is not None:
            exchanges = self._exchanges[call.lane]
            exchanges[exchange] -= 1
            if exchanges[exchange] == 0:
                del exchanges[exchange]
                if exchange is not asyncio.current_task():
                    exchange.cancel()
        self._dispatcher.removed(attempt)
        if self._drain_timer is not None:
            self.drain()

    def report_failing(self) -> None:
        """Thousands of operations can fail at once. They cause one event, after the last of them."""
        if now() - self._failing_at >= BUSY_TICK_MILLIS / 1000:
            self._failing_at = now()
            self._loop.call_soon(self._driver.report, ConnectionEvent("failing", self.id))

    def drain(self) -> None:
        self._deactivate()
        if not any(self._attempts.values()):
            self.close()
        elif self._drain_timer is None:
            delay = (_DRAIN_MILLIS + len(self._attempts[Lane.WAIT]) * HTTP_WAIT_MILLIS) / 1000
            self._drain_timer = self._loop.call_later(delay, self.close)

    def close(self) -> None:
        if self.is_closed:
            return
        self.is_closed = True
        self._deactivate()
        del self._driver.channels[self.id]
        self._dispatcher.losses.requeue(self)
        if self._drain_timer is not None:
            self._drain_timer.cancel()
        self._withdraw([attempt for attempts in self._attempts.values() for attempt in attempts])

    def _deactivate(self) -> None:
        if self._driver.active is self:
            self._driver.active = self._dispatcher.stream = None

    def _withdraw(self, attempts: list[Attempt]) -> None:
        """Returns the operations to the dispatcher's queue."""
        for attempt in attempts:
            self.remove(attempt)
        self._dispatcher.retry(attempts)

    def _respond(self, attempt: Attempt, response: Response) -> None:
        self.remove(attempt)
        self._dispatcher.received(attempt, response)
        if self._dispatcher.losses.queue:
            self._report_losses_after(response)

    def _report_answered(self, response: Response) -> None:
        self._dispatcher.losses.answered(self, _is_served(response))
        self._report_losses_after(response)

    def _report_losses_after(self, response: Response) -> None:
        if self._driver.active is self and _is_served(response):  # The requests that are ready go first.
            self._loop.call_soon(lambda: self._dispatcher.losses.send(self, is_final=True))

    def _record_message(self) -> None:
        self._dispatcher.observations.record_message()
        if self._driver.active is self:
            self._dispatcher.messages += 1

    def _fail(self, attempts: list[Attempt], error: NoResponse) -> None:
        self._dispatcher.observations.record(self.node, error)
        for attempt in attempts:
            self.remove(attempt)
            self._dispatcher.failed(attempt, str(error))

    def _start_exchange(self, attempts: list[Attempt], work: Coroutine[Any, Any, None]) -> None:
        exchange = self._driver.tasks.spawn(work)
        self._exchanges[attempts[0].call.lane][exchange] = len(attempts)
        for attempt in attempts:
            attempt.exchange = exchange

    async def _send_over_http(self, attempt: Attempt) -> None:
        timer: asyncio.TimerHandle | None

        def check_poll() -> None:
            nonlocal timer
            if now() < request.responds_by:  # The transport has queued the poll.
                timer = self._loop.call_later(overdue_after, check_poll)
            else:
                self._dispatcher.poll_overdue(attempt)

        request = _encode(attempt)
        overdue_after = request.blocks + _POLL_GRACE_MILLIS / 1000
        timer = self._loop.call_later(overdue_after, check_poll) if request.blocks else None
        try:
            if (response := await self._exchange([attempt], request)) is not None:
                self._respond(attempt, response)
        finally:
            if timer is not None:
                timer.cancel()

    async def _exchange(self, attempts: list[Attempt], request: Request) -> Response | None:
        """Returns the response, or fails the attempts."""
        transport = self._driver.transport
        self._dispatcher.observations.record_sent(self.node)
        try:
            response = await transport.send(self.node, request)
        except NoResponse as error:
            transport.reset(self.node)  # The idle sockets have probably failed too.
            self._fail(attempts, error)
        except Exception as error:
            for attempt in attempts:
                self.remove(attempt)
                self._dispatcher.abort(attempt.call, error)
        else:
            self._record_message()
            # Through a load balancer, only a new socket can reach another node. A replaced wait always gets 504.
            if response.status >= 500 and (not request.blocks or attempts[0] is attempts[0].call.latest):
                transport.reset(self.node)
            return _reject_old_node(self.node, response) if response.is_from_old_node else response
        return None


def _reject_old_node(node: Node, response: Response) -> Response:
    if response.events is not None:
        response.events.close()
    detail = f"The node at {node.url} runs a release before {OLDEST_RELEASE}, the oldest that this client supports."
    return Response(409, {"type": "/problems/node-too-old", "detail": f"{detail} Upgrade the node."}, response.api)


def _is_served(response: Response) -> bool:
    return response.api > 0 and response.status < 500 and response.status not in (401, 429)


def _encode(attempt: Attempt) -> Request:
    operation = attempt.operation
    method, path = ROUTES[operation.name]
    if (wait := operation.wait) is None:
        return Request(path, operation.fields, method)
    # If a grant's response is lost, the lock is idle until the next poll. A crashed holder costs as much time.
    poll = min(max(attempt.call.ttl, MIN_POLL), _LONG_POLL_MILLIS / 1000, wait.resume_after)
    left = max(wait.until - now(), 0.001)
    return Request(path, operation.fields | poll_fields(left, poll), blocks=min(left, poll), wait_until=wait.until)
