"""Plain HTTP as a connection: limits the sockets, renews in batches, and paces the waits that are resent."""

import asyncio
import math

from ._channel import BaseChannel, ChannelOwner
from ._manager.constants import HTTP_WAIT_MILLIS
from ._operation import Attempt, Call, Lane
from ._runtime import now
from ._transport import RENEW_MANY, Node, NoResponse, Request, Response, Unreachable
from ._types import Json

_HTTP_SOCKETS = 64
_MAX_BATCH = 500
"""Keeps the request and its response below 32 KiB."""
_MAX_FALLBACK_DELAY = 5.0
_RESEND_INTERVAL, HTTP_WAIT_BURST = HTTP_WAIT_MILLIS / 1000, 16


class HttpChannel(BaseChannel):
    def __init__(self, driver: ChannelOwner, id: int, node: Node) -> None:
        super().__init__(driver, id, node)
        self._batch: list[Attempt] = []
        self._batch_size = _MAX_BATCH
        self._resend_at = -math.inf
        self._trusts_rejections: bool | None = None
        """Whether a 401 is the cluster's decision. The first response decides that."""
        self._report: asyncio.Task[None] | None = None

    def has_room(self, lane: Lane) -> bool:
        sockets = self._exchanges
        if lane is Lane.WAIT or not sockets[lane]:  # Other requests must not starve the opens.
            return True
        if lane is Lane.RENEWAL:
            return len(sockets[lane]) < _HTTP_SOCKETS
        return len(sockets[Lane.REQUEST]) + len(sockets[Lane.OPEN]) < _HTTP_SOCKETS

    def flush(self) -> None:
        batch, self._batch = self._batch, []
        if batch:
            self._start_exchange(batch, self._renew_many(batch) if len(batch) > 1 else self._send_over_http(batch[0]))

    def send_report(self, fields: Json) -> None:
        async def send() -> None:
            try:
                self._report_answered(await self._driver.transport.send(self.node, Request("/v1/losses", fields)))
            except NoResponse:
                self._dispatcher.losses.requeue(self)

        self._report = self._driver.tasks.spawn(send())

    def close(self) -> None:
        super().close()
        if self._report is not None:
            self._report.cancel()
        if not any(isinstance(each, HttpChannel) and each.node == self.node for each in self._driver.channels.values()):
            self._driver.transport.reset(self.node)

    def _write(self, attempt: Attempt) -> None:
        call = attempt.call
        if call.lane is Lane.RENEWAL and call.is_batched is not False:
            self._batch.append(attempt)
            if len(self._batch) >= self._batch_size:
                self.flush()
        elif attempt.operation.wait is not None and not attempt.is_first:
            self._start_exchange([attempt], self._resend_wait(attempt, attempt.operation.wait.until))
        else:
            self._start_exchange([attempt], self._send_over_http(attempt))

    def _respond(self, attempt: Attempt, response: Response) -> None:
        is_rejection = response.status == 401 and response.is_problem
        if self._trusts_rejections is None and response.api:
            self._trusts_rejections = not is_rejection or self._driver.confirm_rejection(self.id, self.node, response)
        if is_rejection and self._trusts_rejections is False:
            self._withdraw([attempt])
            self._abandon(response)
            return
        super()._respond(attempt, response)

    def _fail(self, attempts: list[Attempt], error: NoResponse) -> None:
        super()._fail(attempts, error)
        if isinstance(error, Unreachable):
            self._abandon(error)

    def _abandon(self, error: Response | NoResponse) -> None:
        if self._driver.active is self:
            self.drain()
            self._driver.report_closed(self.id, self.node, "unreachable", error)

    async def _resend_wait(self, attempt: Attempt, wait_until: float) -> None:
        """Each wait needs a socket, so all at once would overload the node."""
        turn = max(self._resend_at, now() - HTTP_WAIT_BURST * _RESEND_INTERVAL) + _RESEND_INTERVAL
        if turn <= wait_until:
            self._resend_at = turn
        await asyncio.sleep(min(turn, wait_until) - now())
        if self._driver.active is self and attempt is attempt.call.latest:
            await self._send_over_http(attempt)
        else:
            self._withdraw([attempt])

    async def _renew_many(self, batch: list[Attempt]) -> None:
        if new_calls := [attempt.call for attempt in batch if attempt.call.is_batched is None]:
            for call in new_calls:
                call.is_batched = True
            self._driver.tasks.spawn(self._fall_back(new_calls))
        request = Request(RENEW_MANY, {"sessions": [attempt.operation.fields for attempt in batch]})
        if (response := await self._exchange(batch, request)) is None:
            return
        if response.is_transient or (response.status == 401 and response.is_problem):
            results = _split(response, len(batch))
            if any(result.status >= 500 for result in results):
                self._driver.transport.reset(self.node)
            for attempt, result in zip(batch, results, strict=True):
                self._respond(attempt, result)
            return
        if response.status == 413:
            self._batch_size = len(batch) // 2
        else:  # A proxy with a list of allowed paths rejects the route in its own way.
            self._renew_singly([attempt.call for attempt in batch])
        self._withdraw(batch)

    async def _fall_back(self, calls: list[Call]) -> None:
        """Renews singly while a batch is overdue, because a proxy that blocks the route can look like an outage."""
        delay = min(_MAX_FALLBACK_DELAY, *(call.lease_left(now()) / 4 for call in calls))
        await asyncio.wait([call.result for call in calls], timeout=delay)
        for probe in calls:  # In a real outage, this adds one request to the batch, and not one per session.
            if not probe.result.done():
                self._renew_singly([probe])
                await asyncio.wait([probe.result])
                if not probe.result.cancelled():
                    break
        self._renew_singly(calls)

    def _renew_singly(self, calls: list[Call]) -> None:
        if self._dispatcher.stream is None:
            self._dispatcher.resend(call for call in calls if call.is_batched)
        for call in calls:
            call.is_batched = False


def _split(batch: Response, count: int) -> list[Response]:
    """Returns the response to each renewal of a batch."""
    if batch.status >= 300:
        return [batch] * count
    results = batch.body.get("results")
    if not (isinstance(results, list) and len(results) == count and all(map(_is_result, results))):
        results = [{}] * count
    return [Response(result.get("status", 200), result, batch.api) for result in results]


def _is_result(item: object) -> bool:
    return isinstance(item, dict) and isinstance(item.get("status", 200), int)
