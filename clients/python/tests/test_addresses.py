"""Which addresses a client tries, in virtual time: with ordered nodes, and after a node has rejected its key."""

import asyncio
import socket
from unittest.mock import patch

import pytest

from holdfast import Client, Unauthenticated
from holdfast._directory import Directory
from holdfast._http_transport import HttpTransport
from holdfast._runtime import Tasks
from holdfast._stream_transport import StreamTransport
from holdfast._transport import Address, Node

from network import Network, problem
from simulation import simulated


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_rejection_of_a_known_key_is_final_at_the_first_address(
    net: Network, transport: type[HttpTransport]
) -> None:
    net.connect("a", "b", "c", transport=transport)
    net.wiped = {"a"}
    revoked = problem(401, "unauthenticated") | {"keyKnown": True}
    with patch("network.problem", return_value=revoked), pytest.raises(Unauthenticated):
        await net.acquire()


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_wiped_node_is_skipped_if_the_other_name_resolves_later(
    net: Network, transport: type[HttpTransport]
) -> None:
    async def resolve(_: object, url: str) -> list[Address]:
        await asyncio.sleep(0.3 if url == "https://b" else 0)
        return [Address(socket.AF_INET, (url,))]

    net.connect("a", "b", transport=transport)
    net.wiped = {"a"}
    with patch.object(HttpTransport, "resolve", resolve):
        assert (await net.acquire()).loss is None


@pytest.mark.parametrize(("is_ordered", "urls"), [(False, "abab"), (True, "aabb")])
@simulated
async def test_addresses_of_one_name_are_consecutive_only_if_ordered(net: Network, is_ordered: bool, urls: str) -> None:
    nodes: list[Node] = []
    addresses = [Address(socket.AF_INET, (ip,)) for ip in ("192.0.2.1", "192.0.2.2")]
    with patch.object(HttpTransport, "resolve", return_value=addresses):
        transport = net.engine._driver.transport
        Directory(["a", "b"], transport, Tasks(), lambda found, _: nodes.extend(found), is_ordered).refresh(0)
        await asyncio.sleep(1)
    assert "".join(node.url for node in nodes) == urls


@pytest.mark.parametrize(
    ("variable", "argument", "expected"),
    [("", None, False), ("True", None, True), ("0", True, True), ("1", False, False), ("yes", None, False)],
)
def test_nodes_ordered_overrides_the_variable_and_an_unknown_value_warns(
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    variable: str,
    argument: bool | None,
    expected: bool,
) -> None:
    monkeypatch.setenv("HOLDFAST_NODES_ORDERED", variable)
    assert Client(["http://a"], nodes_ordered=argument)._engine._driver._is_ordered == expected
    assert ("HOLDFAST_NODES_ORDERED" in caplog.text) == (variable == "yes")
