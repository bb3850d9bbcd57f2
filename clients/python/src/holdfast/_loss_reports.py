"""Reports lost locks to the cluster, for its operators. A report causes no dial, timer or warning.

A report is sent as soon as a connection is active, so it may meet the fault that caused the loss. It is then resent
when a node has served another request, and any response to that attempt is final.
"""

from collections import deque

from ._operation import Channel
from ._runtime import now
from ._types import Diagnosis, Json, millis

_MAX_QUEUED, _MAX_BATCH, _MAX_DETAIL = 1000, 16, 500


class LossReports:
    def __init__(self) -> None:
        self.queue: deque[tuple[Json, float]] = deque()
        self._in_flight: dict[Channel, list[tuple[Json, float]]] = {}
        self._is_final = False

    def add(self, name: str, token: int, diagnosis: Diagnosis) -> None:
        if len(self.queue) < _MAX_QUEUED:
            detail = diagnosis.detail[:_MAX_DETAIL].encode(errors="replace").decode()  # Replaces lone surrogates.
            self.queue.append(({"name": name, "token": token, "cause": diagnosis.cause, "detail": detail}, now()))

    def send(self, channel: Channel | None, is_final: bool = False) -> None:
        if channel is None or channel.is_closed or channel in self._in_flight:
            return
        if batch := [self.queue.popleft() for _ in range(min(len(self.queue), _MAX_BATCH))]:
            self._in_flight[channel], self._is_final = batch, is_final
            channel.send_report({"losses": [{**loss, "agoMs": millis(now() - at)} for loss, at in batch]})

    def answered(self, channel: Channel, is_served: bool = True) -> None:
        if not (is_served or self._is_final):
            self.requeue(channel)
        self._in_flight.pop(channel, None)

    def requeue(self, channel: Channel) -> None:
        self.queue.extendleft(reversed(self._in_flight.pop(channel, [])))
