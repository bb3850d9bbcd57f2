"""The timeouts and the memory use of the blocking API, with real threads."""

import asyncio
import gc

import pytest

from holdfast import (
    LossReason,
)
from holdfast._engine import Engine
from holdfast._lock import BaseLock
from holdfast._transport import Node, NoResponse, Request, Response
from holdfast.testing import FakeCluster

from support import eventually


def test_release_returns_after_its_timeout_during_an_outage(
    cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def refuse(*_: object) -> None:
        raise NoResponse

    lock = cluster.client().acquire("a", ttl=3600)
    with monkeypatch.context() as outage:
        outage.setattr("holdfast._sync.RELEASE_TIMEOUT", 0.01)
        outage.setattr(cluster._server, "send", refuse)
        lock.release()
        assert cluster.holders("a") != []
    eventually(lambda: cluster.holders("a") == [])


@pytest.mark.parametrize("api", ["threads", "asyncio"])
def test_close_waits_for_the_unconfirmed_release_of_a_lost_lock(
    cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch, api: str
) -> None:
    def lose(lock: BaseLock, engine: Engine) -> None:
        async def send_after_close(node: Node, request: Request) -> Response:
            await engine._lifetime.closed.wait_async()
            await asyncio.sleep(0.01)
            return await send(node, request)

        lock._session.lose(LossReason.EXPIRED)
        cluster._run(lambda: engine._renewer._remove(lock._session))  # As after an outage that outlasts the TTL.
        send = cluster._server.send
        monkeypatch.setattr(cluster._server, "send", send_after_close)

    async def main() -> None:
        client = cluster.async_client()
        lose(lock := await client.acquire("a", ttl=3600), client._engine)
        await lock.release()
        await client.close()

    monkeypatch.setattr("holdfast._sync.RELEASE_TIMEOUT", 0)
    monkeypatch.setattr("holdfast._async.RELEASE_TIMEOUT", 0)
    if api == "asyncio":
        asyncio.run(main())
    else:
        with cluster.client() as client:
            lose(lock := client.acquire("a", ttl=3600), client._engine)
            lock.release()
    assert cluster.holders("a") == []


def test_cycles_with_distinct_options_and_repeated_sleeps_leave_no_objects_behind(cluster: FakeCluster) -> None:
    def objects_after(cycles: range) -> int:
        for index in cycles:
            with client.lock(f"lock-{index}", ttl=60 + index):
                held.sleep(0)
        cluster._server._log.events.clear()
        gc.collect()
        return len(gc.get_objects())

    client = cluster.client()
    held = client.acquire("held")
    before = objects_after(range(100))
    assert objects_after(range(100, 1100)) - before < 500
