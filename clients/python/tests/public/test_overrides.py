"""Blocks acquire their locks through an `acquire` that a subclass or a test has replaced."""

import asyncio
from typing import Any
from unittest.mock import MagicMock, patch

import pytest

from holdfast import AsyncClient, AsyncLock, Client, Lock, LockHeld, current_lock
from holdfast.testing import FakeCluster

from support import connect


class Team(Client):
    def acquire(self, name: str, **options: Any) -> Lock:
        return super().acquire(f"team/{name}", **options)


class AsyncTeam(AsyncClient):
    async def acquire(self, name: str, **options: Any) -> AsyncLock:
        return await super().acquire(f"team/{name}", **options)


def test_every_blocking_method_uses_the_override(cluster: FakeCluster) -> None:
    client = connect(cluster, Team)
    with client.lock("a") as lock, client.locks(["c", "b"]) as locks:
        assert [lock.name, locks["b"].name, locks["c"].name] == ["team/a", "team/b", "team/c"]
    assert client.job("a", wait=0)(lambda: current_lock().name)() == "team/a"
    assert client.lead("b", lambda lock: lock.name, wait=0) == "team/b"


def test_asynchronous_blocks_use_the_override(cluster: FakeCluster) -> None:
    async def main() -> list[str]:
        client = connect(cluster, AsyncTeam)
        async with client.lock("a") as lock, client.locks(["b"]) as locks:
            return [lock.name, locks["b"].name]

    assert asyncio.run(main()) == ["team/a", "team/b"]
    assert cluster.holders("team/a") == []


def test_rejection_by_the_override_releases_the_earlier_locks(cluster: FakeCluster) -> None:
    cluster.client().acquire("team/b")
    with pytest.raises(LockHeld), connect(cluster, Team).locks(["a", "b"], wait=0, at_least=3600):
        pass
    assert cluster.holders("team/a") == []


def test_block_enters_and_exits_the_result_of_a_patched_acquire(cluster: FakeCluster) -> None:
    mock = MagicMock(spec=Lock)
    with patch.object(Client, "acquire", return_value=mock), cluster.client().lock("a") as lock:
        assert lock is mock.__enter__.return_value
        mock.__exit__.assert_not_called()
    mock.__exit__.assert_called_once()


def test_subclass_that_also_overrides_lock_gets_one_prefix_and_a_warning(
    cluster: FakeCluster, caplog: pytest.LogCaptureFixture
) -> None:
    class Both(Team):
        def lock(self, name: str, **options: Any) -> Any:
            return super().lock(f"team/{name}", **options)

    with connect(cluster, Both).lock("a") as lock:
        assert lock.name == "team/a"
    assert "lock() does not call acquire()" in caplog.text


def test_override_that_enters_a_block_does_not_recurse_forever(cluster: FakeCluster) -> None:
    class Gated(Client):
        def acquire(self, name: str, **options: Any) -> Lock:
            with self.lock("gate", wait=0):
                return super().acquire(name, **options)

    with connect(cluster, Gated).lock("a") as lock:
        assert lock.name == "a"
