"""The progress reports of a cancelled leader."""

import asyncio

import pytest

from holdfast import AsyncLock
from holdfast.testing import FakeCluster

from support import TIMEOUT


def test_cancelled_leader_holds_its_lock_and_reports_progress_until_its_work_ends(cluster: FakeCluster) -> None:
    async def work(lock: AsyncLock) -> tuple[bool, bool]:
        with pytest.raises(asyncio.CancelledError):
            await asyncio.sleep(TIMEOUT, leaders[0].cancel())
        earlier_beat = lock._session._beat_at
        lock.beat()
        return lock.held, lock._session._beat_at > earlier_beat

    async def main() -> None:
        leaders.append(asyncio.create_task(cluster.async_client().lead("a", work, progress=TIMEOUT)))
        assert await leaders[0] == (True, True)

    leaders: list[asyncio.Task[tuple[bool, bool]]] = []
    asyncio.run(main())
    assert cluster.holders("a") == []
