"""A program may exit as soon as its cancelled acquire returns, so the call waits until the cluster has withdrawn it."""

import asyncio
import threading

import pytest

from holdfast import Cancelled
from holdfast._runtime import call_soon, now
from holdfast._transport import Node, Request, Response
from holdfast.testing import FakeCluster

from network import Network
from simulation import END, simulated
from support import TIMEOUT, eventually


@pytest.fixture
def ends(cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> list[Request]:
    """Delays the end of each session, and records it. A longer grace period allows for a busy machine."""

    async def send_slowly(node: Node, request: Request) -> Response:
        if request.path == END:
            await asyncio.sleep(0.05)
            requests.append(request)
        return await send(node, request)

    requests, send = list[Request](), cluster._server.send
    monkeypatch.setattr(cluster._server, "send", send_slowly)
    for module in "_acquisition", "_async", "_threads":
        monkeypatch.setattr(f"holdfast.{module}.CANCEL_GRACE", TIMEOUT)
    return requests


@pytest.mark.parametrize(("latency", "duration", "waiters"), [(0.4, 0.4, 0), (3, 0.5, 1)])
@simulated
async def test_cancelled_wait_returns_when_it_has_left_the_queue_or_after_half_a_second(
    net: Network, latency: float, duration: float, waiters: int
) -> None:
    await net.acquire()
    [waiter] = await net.enqueue(1)
    net.delays, cancelled_at = dict.fromkeys("abc", latency), now()
    waiter.cancel()
    await asyncio.wait([waiter])
    assert now() - cancelled_at == pytest.approx(duration)
    assert net.server.waiters("lock") == waiters
    await asyncio.sleep(latency)
    assert net.server.waiters("lock") == 0


@simulated
async def test_timeout_at_a_node_that_has_sent_nothing_returns_100_ms_later_and_close_awaits_the_withdrawal(
    net: Network,
) -> None:
    await net.release(await net.acquire())
    net.delays = dict.fromkeys("abc", 2)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(net.acquire(), 0.1)
    assert now() == pytest.approx(0.2)
    assert net.server._sessions
    await net.engine.close()
    assert not net.server._sessions


@simulated
async def test_response_within_100_ms_of_a_cancellation_extends_the_wait_for_the_withdrawal(net: Network) -> None:
    await net.release(await net.acquire())
    net.delays = dict.fromkeys("abc", 0.15)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(net.acquire(), 0.1)
    assert now() == pytest.approx(0.25)
    assert net.server.holders("lock") == []


@pytest.mark.parametrize("error", [Cancelled, KeyboardInterrupt])
def test_blocking_wait_has_ended_its_session_when_it_raises(
    cluster: FakeCluster, ends: list[Request], error: type[BaseException]
) -> None:
    class OnceQueued(threading.Event):
        def is_set(self) -> bool:
            eventually(lambda: cluster.waiters("a"))
            if error is KeyboardInterrupt:
                raise error
            return True

    with cluster.client().lock("a"):
        with pytest.raises(error):
            cluster.client().acquire("a", cancel=OnceQueued())
        assert ends


@pytest.mark.parametrize("permits", [1, 2], ids=["queued", "granted"])
def test_cancelled_task_has_ended_its_session_when_it_finishes(
    cluster: FakeCluster, ends: list[Request], permits: int
) -> None:
    async def main() -> None:
        client, is_suspended = cluster.async_client(), threading.Event()
        call_soon(is_suspended.wait)  # Otherwise the I/O loop could grant the lock before the task has to wait.
        waiter = asyncio.create_task(client.acquire("a", permits=permits))
        await asyncio.sleep(0)
        is_suspended.set()
        eventually(lambda: cluster.waiters("a") + len(cluster.holders("a")) == 2)
        waiter.cancel()
        await asyncio.wait([waiter])
        assert waiter.cancelled()
        assert ends

    with cluster.client().lock("a", permits=permits):
        asyncio.run(main())
