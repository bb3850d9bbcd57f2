"""The acquire and the completion of a run key, under faults."""

import asyncio

import pytest

from holdfast import InvalidRequest, NodeTooOld, Overloaded, Rejected, Unavailable
from holdfast._acquisition import Caller
from holdfast._claim import Claim
from holdfast._http_transport import HttpTransport
from holdfast._runtime import now
from holdfast._session import Session
from holdfast._stream_transport import StreamTransport
from holdfast._transport import Node, Request, Response

from network import Network, problem
from simulation import rejected, simulated

TTL = 12


@pytest.fixture(autouse=True, params=[HttpTransport, StreamTransport])
def _on_both_transports(request: pytest.FixtureRequest, net: Network) -> None:
    net.api = 7
    net.connect("a", "b", "c", transport=request.param)


async def acquire(net: Network, key: str = "key") -> Session:
    claim = Claim.parse(["lock"], TTL, {"progress": 1}).with_run_key(key)
    return (await net.engine.acquire(claim, Caller()))[0]


async def complete(session: Session) -> object:
    session.complete_on_release()
    session.end()
    await session.completion.wait_async()
    return session.completion.value


@simulated
async def test_run_sends_one_release_and_reuses_its_session_on_a_stream(net: Network) -> None:
    for key in "abc":
        session = await acquire(net, key)
        assert await complete(session) is True
        await session.ended.wait_async()
    assert net.values("release", "complete") == [True] * 3
    assert len(net.values("open", "via")) == (1 if net.values("open", "via")[0] == "stream" else 3)


@pytest.mark.parametrize("is_closed", [False, True])
@pytest.mark.parametrize(("duration", "is_confirmed"), [(58, True), (61, False)])
@simulated
async def test_completion_is_retried_for_a_minute_and_the_lock_is_renewed_beyond_its_lease(
    net: Network, duration: float, is_confirmed: bool, is_closed: bool
) -> None:
    def script(request: dict[str, object]) -> dict[str, object] | None:
        if now() < TTL + 3:  # A new leader restarts the TTL.
            net.server._extend(net.server._sessions[session.id])
        is_failing = now() < (duration if request["op"] == "release" else TTL + 3)
        return problem(503, "no-leader") if is_failing else None

    session = await acquire(net)
    net.script = script
    completing = asyncio.create_task(complete(session))
    await asyncio.sleep(0.01)
    if is_closed:
        await net.engine.close(timeout=0)
    await asyncio.sleep(57)
    assert len(net.server.holders("lock")) == 1
    outcome = await completing
    assert outcome is True if is_confirmed else isinstance(outcome, Unavailable) and now() == pytest.approx(60, abs=0.1)
    await asyncio.sleep(2)
    assert (net.server.holders("lock"), net.engine._renewer.sessions) == ([], {})


@simulated
async def test_retry_confirms_a_completion_whose_response_was_lost_after_the_session_has_ended(
    net: Network, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def lose_response(node: Node, request: Request) -> Response:
        monkeypatch.setattr(net.server, "send", send)
        await send(node, request)
        await send(node, Request("/v1/sessions/end", request.body))
        return rejected(504, "outcome-unknown")

    session, send = await acquire(net), net.server.send
    monkeypatch.setattr(net.server, "send", lose_response)
    assert (await complete(session), len(net.values("release", "via"))) == (True, 2)


@simulated
async def test_completion_of_a_grant_that_has_ended_unnoticed_is_not_confirmed(net: Network) -> None:
    session = await acquire(net)
    net.server.expire("lock")
    assert isinstance(await complete(session), Rejected)


@simulated
async def test_release_without_a_record_is_no_confirmation(net: Network) -> None:
    session = await acquire(net)
    net.reject_once("release", {"status": 200, "released": True})
    assert await complete(session) is False


@pytest.mark.parametrize(("api", "error"), [(6, NodeTooOld), (7, InvalidRequest)])
@simulated
async def test_node_that_does_not_know_the_key_field_is_too_old(net: Network, api: int, error: type[Exception]) -> None:
    net.api = api
    net.reject_once("acquire", {**problem(400, "invalid-request"), "field": "runKey"})
    with pytest.raises(error):
        await acquire(net)
    assert net.values("acquire", "runKey") == ["key"]


@simulated
async def test_acquire_fails_at_once_if_the_cluster_has_no_room_for_keys(net: Network) -> None:
    net.reject_once("acquire", {**problem(429, "overloaded"), "limit": "run-keys"})
    with pytest.raises(Overloaded):
        await acquire(net)
