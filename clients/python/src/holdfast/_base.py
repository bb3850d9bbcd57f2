"""The parts of the public clients and locks that do not block, and so are the same with and without asyncio."""

import getpass
import os
import socket
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from contextvars import ContextVar, Token
from functools import partial
from urllib.parse import urlsplit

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
    """The lock of the innermost enclosing `with` block or job. Raises `LookupError` outside of one."""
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
        """Set when the lock is being revoked: finish the current step and release the lock."""
        return self._session.noticed.result() if self._session.noticed.done() else None

    def check(self) -> None:
        """Raises `LockLost` unless the lock is held. It only reads the clock, so call it before every step."""
        if (reason := self._loss) is not None:
            raise LockLost(self.name, self.token, reason)

    def on_lost(self, callback: Callable[[LockLost], object]) -> None:
        """Calls `callback` once when the lock is lost, or now if it is lost already. A release is not a loss."""

        def notify(stopped: Future[LossReason]) -> None:
            if stopped.result() is not LossReason.RELEASED:
                self._dispatch(partial(callback, LockLost(self.name, self.token, stopped.result())))

        self._session.stopped.add_done_callback(notify)

    def on_notice(self, callback: Callable[[Notice], object]) -> None:
        """Calls `callback` once when a revocation notice arrives, or now if one has arrived already."""
        self._session.noticed.add_done_callback(lambda noticed: self._dispatch(partial(callback, noticed.result())))

    def _dispatch(self, callback: Callable[[], object]) -> None:
        """Runs a callback away from the background loop, where it could delay renewals."""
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
        """After a `with` block: reports a loss, unless the block has done so or the program is exiting."""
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
            label: The name under which others see this holder. Default: user, host and process ID.
            key: The access key, or a function that returns the current one. Default: `HOLDFAST_KEY`, or the file that
                `HOLDFAST_KEY_FILE` names. The function or file is read again when a node rejects the key.
            ca_file: PEM file with CAs to trust in addition to the cluster's own certificate, or ``"default"`` for
                those of the system. Default: `HOLDFAST_CA_FILE`.
        """
        self._urls = _parse_nodes(nodes)
        self._ttl = seconds("ttl", ttl)
        self._label = label
        self._transport = _transport
        self._engines: dict[int, Engine] = {}
        encrypted = [url.startswith("https:") for url in self._urls]
        if key is not None and not all(encrypted):
            raise ConfigError("an access key is only sent over TLS: the node URLs must start with https://")
        self._reload = partial(load_credentials, key, ca_file)
        self._credentials = self._reload() if any(encrypted) else Credentials()

    @property
    def _engine(self) -> Engine:
        """One per process, so that a forked child shares no connections or locks with its parent."""
        pid = os.getpid()
        if pid not in self._engines:
            transport = self._transport or HttpTransport(self._credentials, self._reload)
            label = _default_label() if self._label is None else self._label
            self._engines.setdefault(pid, Engine(Nodes(self._urls, transport, lease_clock), label))
        return self._engines[pid]

    def _acquire(self, name: str, options: LockOptions, worker: object) -> Job[Session]:
        return Job(self._engine.acquire(Claim.parse(name, self._ttl, options), worker))

    def _close(self, worker: object, timeout: Duration | None) -> Job[None]:
        return Job(self._engine.close(worker, None if timeout is None else seconds("timeout", timeout)))


def abandon(acquisition: Job[Session]) -> None:
    """Ends a wait whose caller has gone, and releases a grant that arrives first."""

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
        if not url.startswith(("http://", "https://")) or not urlsplit(url).hostname:
            raise ConfigError(f"{url!r} is not a node URL such as http://127.0.0.1:8081")
    return urls


def _default_label() -> str:
    try:
        user = getpass.getuser()
    except (KeyError, OSError):  # A container may run under a user ID that has no name.
        user = "unknown"
    prefix = f"{user}@{socket.gethostname()}".encode(errors="replace")[:100].decode(errors="ignore")
    return f"{prefix} pid {os.getpid()}"
