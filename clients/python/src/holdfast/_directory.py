"""Expands the configured URLs into nodes. Each address of a host name, or pair of IPv4 and IPv6, is a node."""

import asyncio
import itertools
import math
from collections.abc import Callable

from ._manager.constants import TIMEOUT_MILLIS
from ._runtime import Tasks, now
from ._transport import Node, NoResponse, Transport

MAX_AGE = 30.0
MAX_AGE_AFTER_FAILURE = 1.0
_MAX_DELAY = 0.1
"""How long a slow lookup delays the results of the others. Otherwise, every client would dial the fastest name."""


class Directory:
    """Lookups run in the background, and a failed one keeps the known addresses."""

    def __init__(
        self,
        urls: list[str],
        transport: Transport,
        tasks: Tasks,
        publish: Callable[[list[Node], dict[Node, str]], None],
        is_ordered: bool = False,
    ) -> None:
        self._transport = transport
        self._tasks = tasks
        self._publish = publish
        self._is_ordered = is_ordered
        self._by_url: dict[str, list[Node]] = {url: [] for url in urls}
        self._errors = {Node(url): "no response" for url in urls}
        """Why each URL without an address has none."""
        self._lookups: dict[str, asyncio.Task[None]] = {}
        self._started_at = -math.inf
        self._first_started_at = math.inf

    @property
    def is_starting(self) -> bool:
        """Whether the first lookups may soon add addresses. Like a dial, a lookup that hangs does not count."""
        is_recent = now() - self._first_started_at < TIMEOUT_MILLIS / 1000
        return is_recent and not all(lookup.done() for lookup in self._lookups.values())

    def refresh(self, max_age: float) -> None:
        if now() - self._started_at >= max_age:
            self._started_at = now()
            self._first_started_at = min(self._first_started_at, now())
            self._tasks.spawn(self._look_up_all())

    async def _look_up_all(self) -> None:
        urls = [url for url in self._by_url if url not in self._lookups or self._lookups[url].done()]
        self._lookups |= {url: self._tasks.spawn(self._look_up(url)) for url in urls}
        pending = {self._lookups[url] for url in urls}
        while pending:
            _, pending = await asyncio.wait(pending, timeout=_MAX_DELAY)
            # By default the URLs take turns, because consecutive addresses of one name may belong to one machine.
            turns = self._by_url.values() if self._is_ordered else itertools.zip_longest(*self._by_url.values())
            self._publish([node for turn in turns for node in turn if node], self._errors)

    async def _look_up(self, url: str) -> None:
        try:
            self._by_url[url] = [Node(url, address) for address in await self._transport.resolve(url)]
            self._errors.pop(Node(url), None)
        except NoResponse as error:
            if not self._by_url[url]:
                self._errors[Node(url)] = str(error)
