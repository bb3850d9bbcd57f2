"""What the client does when it exceeds an internal size or limit."""

import asyncio
import os
from contextlib import closing
from functools import partial
from unittest.mock import patch

import pytest

from holdfast import Unavailable
from holdfast._base import _default_label
from holdfast._http import Connection
from holdfast._http_transport import HttpTransport
from holdfast._memory import _EventLog, _Watcher
from holdfast._runtime import _Loop, now
from holdfast._session import end_surplus
from holdfast._stream_transport import StreamTransport
from holdfast._transport import Address, Node, Request

from network import Network
from simulation import ACQUIRE, END, Simulation, simulated


@pytest.fixture(autouse=True)
def _high_file_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("os.sysconf", lambda _: 2**20)


async def first_node(net: Network) -> Node:
    return Node("https://a", (await net.engine._driver.transport.resolve("https://a"))[0])


@simulated
async def test_surplus_sessions_are_ended_two_at_a_time(sim: Simulation) -> None:
    sim.latency = 0.01
    for index in range(5):
        end_surplus(sim.engine._dispatcher, {"session": str(index)})
    await sim.engine.close()
    assert sim.times(END) == [0, 0, 0.01, 0.01, 0.02]


@simulated
async def test_64_idle_connections_are_kept_after_a_larger_burst(net: Network) -> None:
    net.connect("a", transport=HttpTransport)
    net.delays, node = {"a": 0.01}, await first_node(net)
    await asyncio.gather(*(net.engine._driver.transport.send(node, Request(END, {"session": ""})) for _ in range(70)))
    await asyncio.sleep(1)
    assert (len(net.received), len(net.peers)) == (70, 64)


@simulated
async def test_long_polls_open_16_connections_at_a_time_and_delay_no_other_request(net: Network) -> None:
    async def open_slowly(address: Address, host: str, context: object) -> Connection:
        started_at.append(now())
        await asyncio.sleep(1)
        return await net._open(address, host, context)

    started_at: list[float] = []
    net.connect("a", transport=HttpTransport)
    requests = [*(Request(ACQUIRE, {"session": ""}, blocks=10) for _ in range(20)), Request(END, {"session": ""})]
    send = partial(net.engine._driver.transport.send, await first_node(net))
    with patch.object(Connection, "open", open_slowly):
        await asyncio.gather(*map(send, requests))
    assert started_at == [0] * 17 + [1] * 4


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_response_that_spans_several_reads_arrives_whole_unless_it_is_too_large(
    net: Network, monkeypatch: pytest.MonkeyPatch, transport: type[HttpTransport]
) -> None:
    monkeypatch.setattr("holdfast._http_transport.MAX_MESSAGE_BYTES", 200_000)
    monkeypatch.setattr("holdfast._websocket.MAX_MESSAGE_BYTES", 200_000)
    net.connect("a", transport=transport)
    net.script = lambda _: {"status": 200, "holders": [{"label": "", "token": 1, "value": value}]}
    value = "x" * 199_000
    assert (await net.engine.holders("lock"))[0].value == value
    value = "x" * 200_000
    with pytest.raises(Unavailable, match="too large"):
        await net.engine.holders("lock", timeout=0.01)


def test_only_the_latest_1000_warnings_are_queued_while_the_log_handler_is_blocked() -> None:
    logged: list[int] = []
    with closing(_Loop()) as loop, patch.object(loop, "_host"):
        for index in range(1002):
            loop.log(partial(logged.append, index))
        loop._emit()
    assert logged == list(range(2, 1002))


@pytest.mark.parametrize(("after", "first"), [(0, ("10001.0", "gap")), (1, ("2.0", "granted"))])
@simulated
async def test_watcher_of_a_fake_cluster_gets_a_gap_only_if_it_is_over_10000_events_behind(
    after: int, first: tuple[str, str]
) -> None:
    log = _EventLog()
    for _ in range(10_001):
        log.append("granted", {"name": "lock"})
    watcher = _Watcher(log, {"lastEventId": after})
    assert (await watcher.read()).type == "at"
    event = await watcher.read()
    assert (event.id, event.type) == first


def test_long_default_label_is_truncated_at_a_character_boundary_and_keeps_the_pid() -> None:
    with patch("getpass.getuser", return_value="€" * 50):
        assert _default_label() == f"{'€' * 33} pid {os.getpid()}"
