"""Host names with IPv4 and IPv6 addresses, in virtual time."""

import asyncio
import socket
from collections.abc import Callable
from typing import Any, NamedTuple

import pytest

from holdfast._credential_cache import CredentialCache
from holdfast._credentials import Credentials
from holdfast._driver import Driver
from holdfast._engine import Engine
from holdfast._http import Connection
from holdfast._http_transport import HttpTransport
from holdfast._runtime import now
from holdfast._stream_transport import StreamTransport
from holdfast._transport import Address, Node, Request, Unreachable

from network import Network
from simulation import simulated

RESOLVE, OPEN = HttpTransport.resolve, Connection.open
URL = "http://locks:81"


class Socket(socket.socket):
    """One end of a socket pair that reports an IP version."""

    family: Any = None


class DualStack:
    """Replaces only DNS and TCP. The addresses `::1` and `10.0.0.1` reach the node a, and so on."""

    def __init__(self, net: Network, monkeypatch: pytest.MonkeyPatch) -> None:
        self.records: list[str] = []
        self.delays: dict[int, float] = {}
        """How long a connection takes, by IP version."""
        self.refusing: set[int] = set()
        self.broken: dict[int, str] = {}
        """The IP versions whose connections "hang" or "close" after the TCP handshake."""
        self.dialed: list[str] = []

        async def call(function: Callable[[], object]) -> object:
            return function()

        async def connect(address: Address) -> Connection:
            self.dialed.append(host := address.sockaddr[0])
            await asyncio.sleep(self.delays.get(address.family, 0))
            if address.family in self.refusing:
                raise ConnectionRefusedError(f"{host} refused")
            fault = self.broken.get(address.family)
            connection = await net._open(Address(socket.AF_INET, ()), fault or " abcde"[int(host[-1])], None)
            connection.socket = Socket(fileno=connection.socket.detach())
            connection.socket.family = address.family
            connection.socket.setblocking(False)
            if fault == "close":
                connection.socket.shutdown(socket.SHUT_RDWR)
            return connection

        net.frozen.add("hang")
        monkeypatch.setattr(HttpTransport, "resolve", RESOLVE)
        monkeypatch.setattr(Connection, "open", OPEN)
        monkeypatch.setattr(Connection, "_connect", connect)
        monkeypatch.setattr("holdfast._http_transport.in_thread", call)
        monkeypatch.setattr("holdfast._http_transport.original", lambda *_: self._getaddrinfo)

    def _getaddrinfo(self, _host: str, port: int, type: int) -> list[tuple[object, ...]]:
        return [(socket.AF_INET6 if ":" in ip else socket.AF_INET, type, 0, "", (ip, port)) for ip in self.records]


@pytest.fixture
def dns(net: Network, monkeypatch: pytest.MonkeyPatch) -> DualStack:
    return DualStack(net, monkeypatch)


def new(kind: type[HttpTransport] = HttpTransport) -> HttpTransport:
    return kind(CredentialCache(Credentials(), Credentials, now))


@pytest.mark.parametrize("kind", [HttpTransport, StreamTransport])
@pytest.mark.parametrize("hosts", [1, 3, 5])
@pytest.mark.parametrize(("dropped", "duration"), [(socket.AF_INET6, 0.2), (socket.AF_INET, 0)])
@simulated
async def test_new_client_gets_a_free_lock_within_200_ms_if_one_version_drops_packets(
    net: Network, dns: DualStack, kind: type[HttpTransport], hosts: int, dropped: int, duration: float
) -> None:
    dns.records = [f"{prefix}{host + 1}" for prefix in ("::", "10.0.0.") for host in range(hosts)]
    dns.delays = {dropped: 1000}
    for seed in range(1, 11):
        net.engine, started_at = Engine(Driver([URL], new(kind), seed), "test"), now()
        await net.acquire(str(seed), wait=1)
        assert now() - started_at == pytest.approx(duration)


@pytest.mark.parametrize("kind", [HttpTransport, StreamTransport])
@pytest.mark.parametrize("fault", ["hang", "close"])
@simulated
async def test_client_changes_to_the_other_version_if_one_connects_but_does_not_respond(
    net: Network, dns: DualStack, kind: type[HttpTransport], fault: str
) -> None:
    dns.records, dns.broken = ["::1", "10.0.0.1"], {socket.AF_INET6: fault}
    net.engine = Engine(Driver([URL], new(kind), 1), "test")
    await asyncio.wait_for(net.acquire(), 2)
    dns.dialed.clear()
    await asyncio.gather(*(net.acquire(name) for name in "xyz"))
    await asyncio.sleep(20)
    assert "::1" not in dns.dialed


@pytest.mark.parametrize(
    ("records", "expected"),
    [
        ("10.0.0.2 10.0.0.1", ["10.0.0.2:81", "10.0.0.1:81"]),
        ("::1 10.0.0.1 ::1", ["[::1]:81 or 10.0.0.1:81"]),
        ("::2 ::1 10.0.0.1 10.0.0.2", ["[::2]:81 or 10.0.0.2:81", "[::1]:81 or 10.0.0.1:81"]),
        ("::1 10.0.0.1 10.0.0.2", ["10.0.0.1:81 or [::1]:81", "10.0.0.2:81 or [::1]:81"]),
    ],
)
@simulated
async def test_versions_are_paired_in_sorted_order_and_listed_in_the_order_of_dns(
    dns: DualStack, records: str, expected: list[str]
) -> None:
    dns.records = records.split()
    assert list(map(str, await new().resolve(URL))) == expected


class Race(NamedTuple):
    ipv6_delay: float
    ipv4_delay: float
    refusing: set[int]
    duration: float
    dialed: list[str]


@pytest.mark.parametrize(
    "race",
    [
        pytest.param(Race(0.19, 0, set(), 0.19, ["::1", "::1"]), id="within the head start"),
        pytest.param(Race(0, 0, {socket.AF_INET6}, 0, ["::1", "10.0.0.1", "10.0.0.1"]), id="refused"),
        pytest.param(Race(1, 0, set(), 0.2, ["::1", "10.0.0.1", "10.0.0.1"]), id="overtaken"),
        pytest.param(Race(1, 0, {socket.AF_INET}, 1, ["::1", "10.0.0.1"] * 2), id="slow, and the fallback refuses"),
        pytest.param(Race(1, 0.8, set(), 1, ["::1", "10.0.0.1"] * 2), id="tie"),
    ],
)
@simulated
async def test_dial_keeps_only_the_first_connection_and_the_next_dial_starts_with_its_version(
    net: Network, dns: DualStack, race: Race
) -> None:
    dns.records, dns.refusing = ["::1", "10.0.0.1"], race.refusing
    dns.delays = {socket.AF_INET6: race.ipv6_delay, socket.AF_INET: race.ipv4_delay}
    transport = new()
    node = Node(URL, *await transport.resolve(URL))
    await transport.send(node, Request("/readyz", {}, "GET"))
    assert now() == pytest.approx(race.duration)
    await asyncio.sleep(2)
    assert len(net.peers) == 1
    transport.reset(node)
    await transport.send(node, Request("/readyz", {}, "GET"))
    assert dns.dialed == race.dialed


@simulated
async def test_dial_fails_when_both_versions_have_failed(dns: DualStack) -> None:
    dns.records, dns.refusing = ["::1", "10.0.0.1"], {socket.AF_INET6, socket.AF_INET}
    node = Node(URL, *await new().resolve(URL))
    with pytest.raises(Unreachable, match=r"10\.0\.0\.1 refused"):
        await new().send(node, Request("/readyz", {}, "GET"))
    assert str(node) == "http://locks:81 at ::1 or 10.0.0.1"


@simulated
async def test_cancelled_dial_cancels_both_versions(net: Network, dns: DualStack) -> None:
    dns.records, dns.delays = ["::1", "10.0.0.1"], {socket.AF_INET6: 1, socket.AF_INET: 1}
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(Connection.open((await new().resolve(URL))[0], "locks", None), 0.5)
    await asyncio.sleep(2)
    assert (len(dns.dialed), net.peers) == (2, [])
