"""Detects addresses that reach different clusters, which would grant the same lock independently.

Only a node with a leader counts, because no other can grant. A restore changes the ID of a cluster, so a remembered ID
only causes a new handshake, and the result of that handshake decides.
"""

import asyncio
import json
import math
from collections.abc import Callable
from contextlib import suppress

from ._errors import Unavailable
from ._latch import Latch
from ._runtime import now, spawn, unless, warn
from ._stream_transport import UPGRADE, Upgraded
from ._transport import Node, NoResponse, Transport
from ._types import Json
from ._websocket import WebSocket

_CONFIRM_INTERVAL, _CONFIRM_TIMEOUT = 1.0, 2.0


def cluster_of(event: Json) -> str | None:
    """Returns the cluster ID in a `node` event, if the node has a leader."""
    return event.get("clusterId") if event.get("leaderId") else None


class Clusters:
    def __init__(self, transport: Transport, open_streams: Callable[[], list[tuple[Node, str | None]]]) -> None:
        self._transport = transport
        self._open_streams = open_streams
        self._remembered: dict[Node, str] = {}
        self._may_differ = self._has_warned = False
        self._confirmation: asyncio.Task[None] | None = None
        self._confirmed_at = -math.inf

    def record(self, node: Node, cluster: str | None) -> None:
        """Records the cluster at an address, or None after a failure."""
        if cluster is None:
            self._remembered.pop(node, None)
        elif self._remembered.get(node) != cluster:
            self._remembered[node], self._confirmed_at = cluster, -math.inf
        self._may_differ = len(self._seen()) > 1
        self._report({id: node for node, id in self._open_streams() if id})

    async def check(self) -> None:
        """Raises `Unavailable` if the addresses reach more than one cluster."""
        if not self._may_differ:
            return
        if self._confirmation is None and now() - self._confirmed_at >= _CONFIRM_INTERVAL:
            self._confirmation = spawn(self._confirm())
        if self._confirmation is not None:
            await asyncio.wait([self._confirmation])
        if (conflict := self._report(self._seen())) is not None:
            raise Unavailable(conflict)
        self._may_differ = False

    def _seen(self) -> dict[str, Node]:
        return {id: node for node, id in (*self._remembered.items(), *self._open_streams()) if id}

    def _report(self, clusters: dict[str, Node]) -> str | None:
        """Returns the description of a conflict, and logs the first one."""
        if len(clusters) < 2:
            return None
        listed = ", and ".join(f"{node} is in cluster {id}" for id, node in clusters.items())
        conflict = f"the addresses reach different clusters, which grant the same lock independently: {listed}"
        if not self._has_warned:
            self._has_warned = True
            warn("%s", conflict)
        return conflict

    async def _confirm(self) -> None:
        async def redial(node: Node) -> None:
            self.record(node, await unless((), self._identify(node), now() + _CONFIRM_TIMEOUT))

        try:
            await asyncio.gather(*map(redial, self._remembered.keys() - dict(self._open_streams()).keys()))
        finally:
            self._confirmation, self._confirmed_at = None, now()

    async def _identify(self, node: Node) -> str | None:
        with suppress(NoResponse, ValueError):
            if isinstance(response := await self._transport.send(node, UPGRADE), Upgraded):
                first: Latch[str] = Latch()
                socket = WebSocket(response.connection, first.set, lambda _: first.set("[]"))
                try:
                    await first.wait_async()
                finally:
                    socket.close()
                return next(map(cluster_of, json.loads(first.value or "[]")), None)
        return None
