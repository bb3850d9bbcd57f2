"""Decides when to reload the credentials, so that keys and identity tokens can be rotated while locks are held.

A reload reads a file or calls the application's function, and either can block. So it runs on another thread, only one
runs at a time, and requests do not wait long for it.
"""

import asyncio
import math
from collections.abc import Callable

from ._credentials import Credentials
from ._errors import ConfigError
from ._runtime import in_thread, spawn, warn
from ._transport import CredentialsRejected

_TOKEN_MAX_AGE = 5.0
"""A waiter keeps its place in the queue only if it sends the new identity token before the old one expires."""
_MIN_AGE_AFTER_FAILURE = 1.0
_MAX_DELAY = 0.2
"""How long after its start a reload may delay requests. Later requests use the previous credentials."""


class CredentialCache:
    def __init__(self, initial: Credentials, load: Callable[[], Credentials], clock: Callable[[], float]) -> None:
        self.latest = initial
        self._load = load
        self._clock = clock
        self._started_at = -math.inf
        self._pending: asyncio.Task[Exception | None] | None = None
        self._has_warned = False

    @property
    def is_fresh(self) -> bool:
        """Whether `get` would return `latest` without a reload."""
        is_old = self._may_change and self._clock() - self._started_at >= _TOKEN_MAX_AGE
        return self._pending is None and not is_old

    @property
    def _may_change(self) -> bool:
        return self.latest.is_token or self.latest.awaits_key

    async def get(self) -> Credentials:
        """Returns the credentials for the next request."""
        if self._may_change:
            self._start_if_older_than(_TOKEN_MAX_AGE)
        if self._pending is not None and (delay := self._started_at + _MAX_DELAY - self._clock()) > 0:
            await asyncio.wait([self._pending], timeout=delay)
        return self.latest

    def connection_failed(self) -> None:
        """Reloads in the background, because the cluster may have a new certificate."""
        self._start_if_older_than(_MIN_AGE_AFTER_FAILURE)

    async def reload(self) -> Credentials:
        """Returns credentials that were loaded after this call began, or raises `CredentialsRejected`."""
        if self._pending is not None:
            await asyncio.wait([self._pending])
        if (error := await asyncio.shield(self._start())) is not None:
            # The file may be half written. A rejection would end the lease, so the request is retried instead.
            raise CredentialsRejected(f"the credentials were rejected, and cannot be reloaded: {error}") from error
        return self.latest

    def _start_if_older_than(self, age: float) -> None:
        if self._clock() - self._started_at >= age:
            self._start()

    def _start(self) -> asyncio.Task[Exception | None]:
        if self._pending is None:
            self._started_at = self._clock()
            self._pending = spawn(self._run())
        return self._pending

    async def _run(self) -> Exception | None:
        try:
            loaded = await in_thread(self._load)
            if loaded.key is None and self.latest.key is not None:  # Without its key, the client would have no pin.
                raise ConfigError("the key is empty")
            self.latest = loaded
        except Exception as error:
            if not self._has_warned:
                warn("cannot reload the credentials, keeping the previous ones: %s", error)
            self._has_warned = True
            return error
        finally:
            self._pending = None
        self._has_warned = False
        return None
