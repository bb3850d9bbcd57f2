"""The base classes that the blocking API and the asyncio API share. None of their methods waits for the cluster."""

import getpass
import os
import socket
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from contextvars import ContextVar, Token
from functools import partial
from urllib.parse import urlsplit

from ._credential_cache import CredentialCache
from ._credentials import Credentials, KeySource, StrPath, load_credentials
from ._engine import Claim, Engine
from ._errors import ConfigError, LockLost
from ._failover import Nodes
from ._runtime import Job, lease_clock
from ._session import Session
from ._transport import HttpTransport, Transport
from ._types import Duration, LockOptions, LossReason, Notice, seconds

_current: ContextVar["BaseLock"] = ContextVar("holdfast.current_lock")


def current_lock() -> "BaseLock":
    """Returns the lock of the innermost enclosing `with` block or job. Raises `LookupError` if there is none."""
    return _current.get()


class BaseLock:
    """A lock that was granted. It is renewed in the background until it is released or lost."""

    _outer: Token["BaseLock"]

    def __init__(self, session: Session) -> None:
        self._session = session
        self._pid = os.getpid()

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
        """Raises `LockLost` unless the lock is held. It only reads the clock, so call it before every step."""
        if (reason := self._loss) is not None:
            raise LockLost(self.name, self.token, reason)

    def on_lost(self, callback: Callable[[LockLost], object]) -> None:
        """Calls `callback` once when the lock is lost, or now if it is lost already. A release is not a loss."""

        def notify(reason: LossReason) -> None:
            if reason is not LossReason.RELEASED:
                self._dispatch(partial(callback, LockLost(self.name, self.token, reason)))

        if (loss := self._loss) is None:
            self._session.stopped.subscribe(notify)
        else:
            notify(loss)

    def on_notice(self, callback: Callable[[Notice], object]) -> None:
        """Calls `callback` once when a revocation notice arrives, or now if one has arrived already."""
        self._session.noticed.subscribe(lambda notice: self._dispatch(partial(callback, notice)))

    def _dispatch(self, callback: Callable[[], object]) -> None:
        """Runs an application callback outside the background loop, so that it cannot delay renewals."""
        raise NotImplementedError

    @property
    def _loss(self) -> LossReason | None:
        return self._session.loss if os.getpid() == self._pid else LossReason.FORKED

    def _enter(self, worker: object) -> None:
        self._session.worker = worker
        self._outer = _current.set(self)

    def _release(self, keep: bool) -> Future[None]:
        if os.getpid() != self._pid:
            nothing: Future[None] = Future()
            nothing.set_result(None)
            return nothing
        self._session.stop(LossReason.RELEASED)
        return Job(self._session.release(keep))

    def _exit(self) -> Future[None]:
        _current.reset(self._outer)
        return self._release(keep=True)

    def _raise_if_lost(self, error: BaseException | None) -> None:
        """Raises `LockLost` after a `with` block, unless the block has raised it or the program is exiting."""
        if self._loss in (LossReason.RELEASED, LossReason.FORKED) or self._is_own_loss(error):
            return
        if error is None or isinstance(error, Exception):
            self.check()

    def _is_own_loss(self, error: BaseException | None) -> bool:
        return isinstance(error, LockLost) and (error.name, error.token) == (self.name, self.token)

    def _should_campaign_again(self, error: LockLost) -> bool:
        return self._is_own_loss(error) and error.reason is not LossReason.RELEASED


class BaseClient:
    def __init__(
        self,
        nodes: Sequence[str] | None = None,
        *,
        ttl: Duration = 15,
        label: str | None = None,
        key: KeySource | None = None,
        ca_file: StrPath | None = None,
        _transport: Transport | None = None,
    ) -> None:
        """Creates a client. It connects when it is first used.

        Args:
            nodes: Base URLs of the nodes. Default: `HOLDFAST_HTTP`, separated by commas.
            ttl: The default TTL of locks.
            label: The display name of this holder. Default: user, host and process ID.
            key: An access key or identity token, or a function that returns the current one. Default: `HOLDFAST_KEY`,
                or the file that `HOLDFAST_KEY_FILE` names. The client calls the function or reads the file again when
                a node rejects the result, and before it sends an identity token that it read over 5 seconds ago.
            ca_file: A PEM file with CAs to trust, or ``"default"`` for the system trust store. With an identity token,
                the file can contain the cluster's certificate instead. Default: `HOLDFAST_CA_FILE`.
        """
        self._urls = _parse_nodes(nodes)
        self._ttl = seconds("ttl", ttl)
        self._label = label
        self._transport = _transport
        self._engines: dict[int, Engine] = {}
        encrypted = [url.startswith("https:") for url in self._urls]
        if key is not None and not all(encrypted):
            raise ConfigError("keys and identity tokens are sent only over TLS: node URLs must start with https://")
        self._reload = partial(load_credentials, key, ca_file)
        self._credentials = self._reload() if any(encrypted) else Credentials()

    @property
    def _engine(self) -> Engine:
        """Returns the engine of this process. A forked child must not share connections or locks with its parent."""
        pid = os.getpid()
        if pid not in self._engines:
            transport = self._transport or HttpTransport(CredentialCache(self._credentials, self._reload, lease_clock))
            label = _default_label() if self._label is None else self._label
            self._engines.setdefault(pid, Engine(Nodes(self._urls, transport, lease_clock), label))
        return self._engines[pid]

    def _acquire(self, name: str, options: LockOptions, worker: object) -> Job[Session]:
        return Job(self._engine.acquire(Claim.parse(name, self._ttl, options), worker))

    def _close(self, worker: object, timeout: Duration | None) -> Job[None]:
        return Job(self._engine.close(worker, None if timeout is None else seconds("timeout", timeout)))


def abandon(acquisition: Job[Session]) -> None:
    """Cancels an acquire whose caller was interrupted, and releases the lock if it is granted anyway."""

    def release(_: object) -> None:
        if acquisition.exception() is None:
            Job(acquisition.result().release(keep=False))

    acquisition.interrupt()
    acquisition.add_done_callback(release)


def _parse_nodes(nodes: Sequence[str] | None) -> list[str]:
    if nodes is None:
        nodes = os.environ.get("HOLDFAST_HTTP", "")
    urls = [url.strip().rstrip("/") for url in (nodes.split(",") if isinstance(nodes, str) else nodes) if url.strip()]
    if not urls:
        raise ConfigError("no nodes: pass their URLs, or set HOLDFAST_HTTP")
    for url in urls:
        if "@" in url:
            raise ConfigError("a node URL must not contain a user name or password")
        if not _is_node_url(url):
            raise ConfigError(f"{url!r} is not a node URL such as http://127.0.0.1:8081")
    return urls


def _is_node_url(url: str) -> bool:
    try:
        parts = urlsplit(url)
        return url.startswith(("http://", "https://")) and bool(parts.hostname) and parts.port != 0
    except ValueError:  # The port or the IPv6 address is malformed.
        return False


def _default_label() -> str:
    try:
        user = getpass.getuser()
    except (KeyError, OSError):  # A container may run under a user ID that has no name.
        user = "unknown"
    prefix = f"{user}@{socket.gethostname()}".encode(errors="replace")[:100].decode(errors="ignore")
    return f"{prefix} pid {os.getpid()}"
