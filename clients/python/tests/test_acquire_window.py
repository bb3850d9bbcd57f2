"""How the acquires of a burst are held back and started."""

import asyncio
import threading
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Unpack
from unittest.mock import Mock

import pytest

from holdfast import Cancelled, ClientClosed, Lock, LockOptions, Overloaded, Unauthenticated, Unavailable, WaitTimeout
from holdfast._acquisition import Caller
from holdfast._base import AcquireCall
from holdfast._claim import Claim
from holdfast._http_transport import HttpTransport
from holdfast._runtime import Job, now
from holdfast._session import Session
from holdfast._stream_transport import StreamTransport
from holdfast.testing import FakeCluster

from network import Network, problem
from simulation import simulated
from support import TIMEOUT, eventually

NAMES = [str(index) for index in range(300)]


class Application:
    """Submits acquires from an event loop that runs only when the test calls `catch_up`."""

    def __init__(self, net: Network) -> None:
        self._net = net
        self._callbacks: list[Any] = []
        self.loop: asyncio.AbstractEventLoop | None = Mock(call_soon_threadsafe=self._callbacks.append)

    def submit(self, name: str, *held: Session, **options: Unpack[LockOptions]) -> Job[list[Lock]]:
        caller = Caller(holding=held, loop=self.loop, locks_held=len(held))
        call = AcquireCall(self._net.engine, Claim.parse([name], 30, options), caller, None, Lock)
        call.admit(job := Job(call.run))
        return job

    async def burst(self, names: Iterable[str], **options: Unpack[LockOptions]) -> list[Job[list[Lock]]]:
        jobs = [self.submit(name, **options) for name in names]
        await asyncio.sleep(0.01)
        return jobs

    async def catch_up(self) -> None:
        for callback in self._callbacks:
            callback()
        await asyncio.sleep(0.01)


@pytest.fixture
def app(net: Network) -> Application:
    return Application(net)


@pytest.fixture
def _endless_rounds(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("holdfast._acquire_window._ROUND_TIMEOUT", 1000)


async def granted(job: Job[list[Lock]]) -> Session:
    await job.done.wait_async()
    return job.result()[0]._session


@simulated
async def test_burst_starts_in_call_order_as_the_caller_catches_up(net: Network, app: Application) -> None:
    await app.burst(NAMES)
    for count in 16, 144, 272, 300:
        assert net.values("acquire", "name") == NAMES[:count]
        await app.catch_up()
    await app.burst(["single"])
    assert net.server.holders("single")


@simulated
async def test_later_round_reuses_the_sessions_of_an_earlier_one(net: Network, app: Application) -> None:
    jobs = await app.burst(NAMES[:32])
    for job in jobs[:16]:
        await net.release(await granted(job))
    await app.catch_up()
    sessions = net.values("acquire", "session")
    assert (len(sessions), len(set(sessions))) == (32, 16)


@simulated
async def test_two_clients_with_a_backlog_each_get_half_of_a_round(net: Network, app: Application) -> None:
    await app.burst(NAMES[:150])
    net.connect("a")
    await app.burst(NAMES[150:])
    await app.catch_up()
    assert set(net.values("acquire", "name")) == {*NAMES[:80], *NAMES[150:230]}


@simulated
async def test_round_of_a_blocked_caller_ends_after_250_ms(net: Network, app: Application) -> None:
    await granted((await app.burst(NAMES[:17]))[-1])
    assert now() == pytest.approx(0.25)


@pytest.mark.parametrize("transport", [HttpTransport, StreamTransport])
@simulated
async def test_holders_and_waiters_do_not_occupy_the_window(
    net: Network, app: Application, transport: type[HttpTransport]
) -> None:
    net.connect("a", transport=transport)
    app.loop = None
    await app.burst(NAMES[:150])
    await app.burst(NAMES[:150])
    assert [net.server.waiters(name) for name in NAMES[:150]] == [1] * 150


@simulated
async def test_acquires_of_one_lock_start_together_and_in_call_order(net: Network, app: Application) -> None:
    await app.burst(NAMES[:16])
    for value in NAMES[:200]:
        app.submit("lock", value=value)
    await app.catch_up()
    await app.burst(["lock"], value="200")
    assert net.values("acquire", "value")[16:] == NAMES[:201]


@simulated
async def test_nested_acquire_starts_first_but_after_earlier_ones_of_its_lock(net: Network, app: Application) -> None:
    jobs = await app.burst(NAMES)
    app.submit("299", await granted(jobs[0]), value="nested")
    await app.catch_up()
    assert net.values("acquire", "name")[16:19] == ["299", "299", "16"]
    assert net.values("acquire", "value")[16:18] == [None, "nested"]


@simulated
async def test_burst_of_nested_acquires_stays_within_the_window_and_does_not_starve_others(
    net: Network, app: Application
) -> None:
    outer = await granted((await app.burst(NAMES[:20]))[0])
    for name in NAMES[20:]:
        app.submit(name, outer)
    await asyncio.sleep(0.01)
    assert len(net.values("acquire", "name")) == 16
    await app.catch_up()
    started = net.values("acquire", "name")[16:]
    assert (len(started), started.index("16"), started.index("17")) == (128, 32, 65)


@simulated
async def test_caller_that_holds_more_locks_goes_first(net: Network, app: Application) -> None:
    jobs = await app.burst(NAMES[:20])
    leader, first = await granted(jobs[0]), await granted(jobs[1])
    app.submit("one", leader)
    app.submit("two", leader, first)
    await asyncio.sleep(0.01)
    await app.catch_up()
    assert net.values("acquire", "name")[16:19] == ["two", "one", "16"]


def test_acquire_inside_a_block_is_nested_even_without_holding(cluster: FakeCluster) -> None:
    client = cluster.client()

    def locks_held() -> int:
        return client._acquisition(["b"], {"holding": []}, None, lambda: False, Lock).caller.locks_held

    with client.lock("a"):
        with client.lock("c"):
            assert locks_held() == 2
        assert locks_held() == 1
    assert locks_held() == 0


@pytest.mark.parametrize("is_held_back", [True, False])
@simulated
async def test_rejected_credentials_fail_the_unsent_acquires_at_once(
    net: Network, app: Application, is_held_back: bool
) -> None:
    net.script = lambda _: problem(401, "unauthenticated")
    net.upgrade_delay, app.loop = 0.1, app.loop if is_held_back else None
    for job in await app.burst(NAMES):
        with pytest.raises(Unauthenticated):
            await granted(job)
    assert len(net.values("open", "id")) <= (16 if is_held_back else 256)


def reports(net: Network) -> list[tuple[int, int]]:
    return [(each["heldBack"], each["failed"]) for each in net.received if "heldBack" in each]


@pytest.mark.usefixtures("_endless_rounds")
@simulated
async def test_backlog_is_reported_once_a_second(net: Network, app: Application) -> None:
    await app.burst(NAMES[:20])
    await asyncio.sleep(0.98)
    assert reports(net) == []
    await asyncio.sleep(1.02)
    await app.catch_up()
    await asyncio.sleep(3)
    assert reports(net) == [(4, 0), (4, 0)]


@simulated
async def test_series_of_short_bursts_is_not_reported(net: Network, app: Application) -> None:
    for start in range(0, 300, 50):
        await granted((await app.burst(NAMES[start : start + 50]))[-1])
        await app.catch_up()
    assert (now() > 1, reports(net)) == (True, [])


@simulated
async def test_acquires_that_fail_in_the_queue_are_overloaded_and_reported_once(net: Network, app: Application) -> None:
    net.delays, app.loop = dict.fromkeys("abc", 0.9), None
    jobs = await app.burst(map(str, range(600)), wait=0.1)
    errors = await asyncio.gather(*map(granted, jobs), return_exceptions=True)
    await asyncio.sleep(3)
    assert reports(net)[0][0] > 0
    assert sum(failed for _, failed in reports(net)) == sum(isinstance(error, Overloaded) for error in errors) > 0


@pytest.mark.usefixtures("_endless_rounds")
@pytest.mark.parametrize(
    ("wait", "frozen", "error", "seconds"),
    [(3, "", WaitTimeout, 3), (3, "abc", Unavailable, 5), (0, "abc", Unavailable, 10)],
)
@simulated
async def test_held_back_acquire_fails_with_the_usual_error_at_the_usual_time(
    net: Network, app: Application, wait: float, frozen: str, error: type[Exception], seconds: float
) -> None:
    await app.burst(NAMES[:16])
    net.frozen, called_at = set(frozen), now()
    with pytest.raises(error) as raised:
        await granted(app.submit("0", wait=wait))
    assert raised.type is error
    assert now() - called_at == pytest.approx(seconds, abs=0.005)


@pytest.mark.usefixtures("_endless_rounds")
@pytest.mark.parametrize(("wait", "limit"), [(3, 3), (0, 8)])
@simulated
async def test_acquire_that_is_held_back_until_its_limit_gets_a_free_lock(
    app: Application, wait: float, limit: float
) -> None:
    await granted((await app.burst(NAMES[:17], wait=wait))[-1])
    assert now() == pytest.approx(limit)


@simulated
async def test_held_back_time_shortens_only_the_timeout_of_the_first_lock(net: Network) -> None:
    net.script = lambda request: problem(503, "no-leader") if request.get("name") == "y" else None
    with pytest.raises(Unavailable):
        await net.engine.acquire(Claim.parse("xy", 30, {"wait": 0}), Caller(), held_back=5)
    assert now() == pytest.approx(10)


@simulated
async def test_cancelled_acquires_send_nothing_and_take_no_share_of_a_round(
    net: Network, app: Application, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("holdfast._runtime.call_soon", asyncio.get_running_loop().call_soon)
    for job in (await app.burst(NAMES))[16:-1]:
        await job.cancel().wait_async()
    await app.catch_up()
    assert net.values("acquire", "name")[16:] == NAMES[-1:]


@simulated
async def test_close_fails_the_held_back_acquires_at_once(net: Network, app: Application) -> None:
    jobs = await app.burst(NAMES)
    await net.engine.close(timeout=0)
    for job in jobs[16:] + await app.burst(NAMES):
        with pytest.raises(ClientClosed):
            job.result()


@pytest.mark.usefixtures("_endless_rounds")
def test_async_client_holds_a_burst_back_while_its_event_loop_is_blocked(cluster: FakeCluster) -> None:
    async def main() -> None:
        async with cluster.async_client() as client:
            burst = asyncio.gather(*map(client.acquire, NAMES[:17]))
            await asyncio.sleep(0)
            eventually(lambda: all(map(cluster.holders, NAMES[:16])))
            started_early = cluster.holders("16")
            for lock in await asyncio.wait_for(burst, TIMEOUT):
                await lock.release()
            assert not started_early

    asyncio.run(main())


def test_cancel_event_ends_a_held_back_acquire_of_a_blocking_client(cluster: FakeCluster) -> None:
    with ThreadPoolExecutor() as threads, cluster.client() as client:
        window, cancel = client._engine._window, threading.Event()
        window._credit = 0
        acquire = threads.submit(client.acquire, "lock", cancel=cancel, ttl=1)
        eventually(lambda: window._held_back or acquire.done())
        cancel.set()
        assert isinstance(acquire.exception(TIMEOUT), Cancelled)
