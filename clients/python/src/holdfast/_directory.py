"""Expands the configured URLs into nodes. Each address of a host name is a node."""

import asyncio
import itertools
import math

from ._runtime import now, spawn
from ._transport import Node, NoResponse, Transport

MAX_AGE = 30.0
MAX_AGE_AFTER_FAILURE = 1.0


class Directory:
    """Lookups run in the background, so a slow or failed one delays no request to a known address."""

    def __init__(self, urls: list[str], transport: Transport) -> None:
        self._transport = transport
        self._by_url = {url: [Node(url)] for url in urls}
        self._lookups: dict[str, asyncio.Task[str | None]] = {}
        self._started_at = dict.fromkeys(urls, -math.inf)
        self.nodes = [Node(url) for url in self._by_url]
        """The URLs take turns, because consecutive addresses of one name may belong to one machine."""

    def has(self, node: Node) -> bool:
        return node.primary in self.nodes

    async def resolve(self, node: Node) -> Node:
        """Returns the node with an address, or raises `NoResponse`."""
        if node.address is not None:
            self.refresh(node.url, MAX_AGE)
            return node
        if self._by_url[node.url][0].address is None:
            self.refresh(node.url, MAX_AGE_AFTER_FAILURE)
            if (error := await asyncio.shield(self._lookups[node.url])) is not None:
                raise NoResponse(error)
        return self._by_url[node.url][0]

    def refresh(self, url: str, max_age: float) -> None:
        if now() - self._started_at[url] >= max_age and (url not in self._lookups or self._lookups[url].done()):
            self._started_at[url] = now()
            self._lookups[url] = spawn(self._look_up(url))

    async def _look_up(self, url: str) -> str | None:
        try:
            self._by_url[url] = [Node(url, address) for address in await self._transport.resolve(url)]
        except NoResponse as error:
            return str(error)
        self.nodes = [node for turn in itertools.zip_longest(*self._by_url.values()) for node in turn if node]
        return None
