"""Reports lost locks to the cluster, for its operators. A report causes no dial, timer or warning.

A report is sent as soon as a connection is active. If it fails, it is resent after the next response of a working node.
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

    def add(self, name: str, token: int, diagnosis: Diagnosis) -> None:
        if len(self.queue) < _MAX_QUEUED:
            detail = diagnosis.detail[:_MAX_DETAIL].encode(errors="replace").decode()  # Replaces lone surrogates.
            self.queue.append(({"name": name, "token": token, "cause": diagnosis.cause, "detail": detail}, now()))

    def send(self, channel: Channel | None) -> None:
        if channel is None or channel.is_closed or channel.accepts_reports is None or channel in self._in_flight:
            return
        if not channel.accepts_reports:
            self.queue.clear()
        elif batch := [self.queue.popleft() for _ in range(min(len(self.queue), _MAX_BATCH))]:
            self._in_flight[channel] = batch
            channel.send_report({"losses": [{**loss, "agoMs": millis(now() - at)} for loss, at in batch]})

    def answered(self, channel: Channel) -> None:
        self._in_flight.pop(channel, None)

    def requeue(self, channel: Channel) -> None:
        self.queue.extendleft(reversed(self._in_flight.pop(channel, [])))
