"""How the client explains a loss, reports it, and identifies itself, in virtual time."""

import asyncio
import pickle
import tomllib
from pathlib import Path
from typing import Any
from unittest.mock import patch
from urllib.parse import parse_qsl

import pytest

from holdfast import Diagnosis, LossReason
from holdfast._diagnosis import Failure, Loss, Observations, Window, diagnose
from holdfast._dispatcher import Dispatcher
from holdfast._http import Connection
from holdfast._http_transport import HttpTransport, _identity
from holdfast._manager.events import NodeState
from holdfast._runtime import now
from holdfast._session import Session
from holdfast._stream_transport import StreamTransport
from holdfast._transport import Address, Node, Response

from network import Network, problem
from simulation import Simulation, simulated

EXPIRED, ENDED = Loss(LossReason.EXPIRED, 15), Loss(LossReason.SESSION_ENDED, 15)
REFUSED = Failure("unreachable", "refused")
NO_RENEWAL = "no renewal succeeded for 13.5 s"
SLOW = f"slow: {NO_RENEWAL}, because responses were late or missing"


def window(pause: float = 0, has_stream: bool = False, **failures: Failure) -> Window:
    return Window(13.5, pause, failures, has_stream)


def diagnosis_of(session: Session) -> Diagnosis:
    assert session.loss is not None
    diagnosis = session.error(session.loss).diagnosis
    assert diagnosis is not None
    return diagnosis


@pytest.mark.parametrize(
    ("loss", "observed", "expected"),
    [
        (Loss(LossReason.FREED, 15), window(9), "force-released: force-released"),
        (Loss(LossReason.MAX_HOLD, 15, max_hold=4), window(9), "max-hold: it reached its maximum hold of 4 s"),
        (EXPIRED, window(7.5, a=REFUSED), "paused: this process was paused or blocked for 7.5 s, and the TTL is 15 s"),
        (
            Loss(LossReason.NO_PROGRESS, 15, progress=0.5),
            window(),
            "no-progress: its work reported no progress within 0.5 s",
        ),
        (
            ENDED,
            window(a=Failure("credentials", "forbidden")),
            "credentials: the client's credentials were rejected (a: forbidden)",
        ),
        (ENDED, window(a=REFUSED), "unknown: the cluster ended its session, and the cause is unknown"),
        (
            EXPIRED,
            window(c=REFUSED, a=Failure("no-leader", "no-leader"), b=REFUSED),
            f"no-leader: {NO_RENEWAL}, and a node reported that it had no leader (a: no-leader; b, c: refused)",
        ),
        (
            EXPIRED,
            window(0, False, **dict.fromkeys("abcdef", REFUSED)),
            f"unreachable: {NO_RENEWAL}, and no node was reachable (a, b, c, d, e: refused)",
        ),
        (EXPIRED, window(has_stream=True, a=REFUSED), f"{SLOW} (a: refused)"),
        (Loss(LossReason.EXPIRED, 15, is_renewing=True), window(), SLOW),
        (EXPIRED, window(7.4), f"unknown: {NO_RENEWAL}, and the cause is unknown"),
    ],
)
def test_first_rule_that_applies_explains_the_loss(loss: Loss, observed: Window, expected: str) -> None:
    diagnosis = diagnose(loss, observed)
    assert f"{diagnosis.cause}: {diagnosis.detail}" == expected


@pytest.mark.parametrize("has_ticked", [False, True])
@simulated
async def test_pause_is_counted_once_before_and_after_the_late_tick(sim: Simulation, has_ticked: bool) -> None:
    session = await sim.acquire()
    sim.frozen = {"a", "b", "c"}
    sim.suspend(pause := 20 if has_ticked else 30)
    if has_ticked:
        await session.stopped.wait_async()
    assert diagnosis_of(session).cause == "paused"
    assert diagnosis_of(session).pause == pytest.approx(pause, abs=0.5)


@simulated
async def test_pause_that_starts_during_a_tick_is_diagnosed(sim: Simulation) -> None:
    session = await sim.acquire()
    sim.frozen = {"a", "b", "c"}
    tick = Dispatcher.tick

    def paused_tick(*args: Any) -> Any:
        sim.suspend(20)
        return tick(*args)

    with patch.object(Dispatcher, "tick", paused_tick):
        await asyncio.sleep(1)
    await session.stopped.wait_async()
    assert diagnosis_of(session).cause == "paused"


@simulated
async def test_failure_before_the_last_renewal_is_not_blamed(net: Network) -> None:
    session = await net.acquire(ttl=3)
    net.reject_once("renew", problem(503, "no-leader"))
    await asyncio.sleep(1.5)
    net.frozen = {"a", "b", "c"}
    await session.stopped.wait_async()
    assert set(diagnosis_of(session).failures.values()) == {"no response"}


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@pytest.mark.parametrize("ttl", [3, 15, 40])
@simulated
async def test_network_that_drops_every_packet_is_unreachable_and_lists_the_silent_addresses(
    net: Network, transport: type[HttpTransport], ttl: float
) -> None:
    net.connect("a", "b", transport=transport)
    session = await net.acquire(ttl=ttl)
    await asyncio.sleep(ttl)
    net.frozen = {"a", "b"}
    await session.stopped.wait_async()
    assert diagnosis_of(session).cause == "unreachable"
    assert diagnosis_of(session).detail.endswith("reachable ([https://a], [https://b]: no response)")


@simulated
async def test_node_that_responds_to_pings_but_not_to_renewals_is_slow(net: Network) -> None:
    session = await net.acquire(ttl=15)
    net.delays = dict.fromkeys("abc", 60)
    await session.stopped.wait_async()
    assert (diagnosis_of(session).cause, diagnosis_of(session).failures) == ("slow", {})


@simulated
async def test_failed_dial_is_named_by_its_address_and_not_by_the_node_that_it_once_reached(net: Network) -> None:
    net.connect("balancer")
    session = await net.acquire(ttl=3)
    with patch.object(Connection, "open", side_effect=ConnectionRefusedError("refused")):
        net.peers[0].transport.close()
        await session.stopped.wait_async()
    assert diagnosis_of(session).failures == {"[https://balancer]": "refused"}


@simulated
async def test_force_released_session_keeps_its_reason_and_its_error_can_be_pickled(net: Network) -> None:
    session = await net.acquire()
    net.reject_once("renew", problem(404, "session-expired") | {"forceRelease": {"by": "ops", "reason": "a\nb"}})
    await session.stopped.wait_async()
    assert session.loss is LossReason.SESSION_ENDED
    error = pickle.loads(pickle.dumps(session.error(session.loss)))
    assert str(error) == 'Lost "lock" (token 1): force-released by "ops": "a\\nb".'


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_losses_up_to_the_limit_are_reported_once_in_batches(
    net: Network, monkeypatch: pytest.MonkeyPatch, transport: type[HttpTransport]
) -> None:
    monkeypatch.setattr("holdfast._loss_reports._MAX_QUEUED", 18)
    net.connect("a", transport=transport)
    sessions = [await net.acquire(str(index)) for index in range(21)]
    for session in sessions[:20]:
        session.stop(LossReason.EXPIRED)
    for session in sessions:
        await net.release(session)
    assert [len(each["losses"]) for each in net.received if each["op"] == "report"] == [16, 2]


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_loss_is_reported_at_once_without_another_request(net: Network, transport: type[HttpTransport]) -> None:
    net.api, net.limits["losses"] = 6, 16
    net.connect("a", transport=transport)
    (await net.acquire()).stop(LossReason.EXPIRED)
    await asyncio.sleep(0.001)
    assert [each["op"] for each in net.received] == ["open", "acquire", "report"]


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@pytest.mark.parametrize(("status", "reports"), [(400, 1), (401, 2), (429, 2), (503, 2)])
@simulated
async def test_report_that_meets_a_fault_is_resent_once_after_the_next_successful_request(
    net: Network, transport: type[HttpTransport], status: int, reports: int
) -> None:
    net.api, net.limits["losses"] = 6, 16
    net.connect("a", transport=transport)
    net.script = lambda request: problem(status, "fault") if request["op"] == "report" else None
    (await net.acquire()).stop(LossReason.EXPIRED)
    await asyncio.sleep(5)
    assert len(net.values("report", "node")) == 1
    for name in "ab":
        await net.acquire(name)
        await asyncio.sleep(0.001)
    assert len(net.values("report", "node")) == reports


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@pytest.mark.parametrize("fault", ["closed", "silent"])
@simulated
async def test_unanswered_report_is_resent_on_the_next_connection(
    net: Network, transport: type[HttpTransport], fault: str
) -> None:
    net.api, net.limits["losses"] = 6, 16
    net.connect("a", "b", transport=transport)
    session = await net.acquire()
    net.frozen = {"a"}
    session.stop(LossReason.EXPIRED)
    await asyncio.sleep(0.001)
    if fault == "closed":
        net.peers[0].transport.close()
    await net.acquire("next")
    await asyncio.sleep(0.001)
    assert net.values("report", "node") == ["b"]


@simulated
async def test_close_writes_a_queued_report_and_does_not_wait_for_the_response(net: Network) -> None:
    net.limits["losses"] = 16
    net.reject_once("report", problem(503, "fault"))
    (await net.acquire()).stop(LossReason.EXPIRED)
    await asyncio.sleep(1)
    await net.engine.close(timeout=0)
    assert now() == 1
    await asyncio.sleep(0.001)
    assert net.values("report", "node") == ["a", "a"]


@pytest.mark.parametrize(("label", "expected"), [("é&\n", "é&\n"), ("x" * 1000, None)])
def test_identity_has_the_version_of_the_package_and_omits_a_long_label(label: str, expected: str | None) -> None:
    project = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text())["project"]
    fields = dict(parse_qsl(_identity(label)))
    assert (fields["version"], fields.get("label")) == (project["version"], expected)


@simulated
async def test_rejection_is_hidden_neither_by_another_address_of_its_name_nor_by_a_missing_leader() -> None:
    observations = Observations()
    for host in "10.0.0.1", "::1":
        node = Node("https://locks:80", Address(0, (host, 80)))
        observations.record(node, Response(401, problem(401, "unauthenticated")))
    assert list(observations.window(0, 1).failures) == ["10.0.0.1:80", "[::1]:80"]
    observations.node_ids[node], observations.streams[1] = "a", NodeState("a", leader="")
    assert observations.window(0, 1).failures["a"].kind == "credentials"
