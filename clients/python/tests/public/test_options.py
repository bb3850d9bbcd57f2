"""An option that cannot take effect causes a warning."""

import asyncio

import pytest

from holdfast.testing import FakeCluster


@pytest.mark.parametrize(("at_least", "count"), [(600, 0), (601, 1)])
def test_minimum_hold_above_the_maximum_hold_logs_a_warning(
    cluster: FakeCluster, caplog: pytest.LogCaptureFixture, at_least: int, count: int
) -> None:
    with cluster.client().lock("a", at_least=at_least, max_hold=600):
        assert caplog.text.count("exceeds the maximum hold") == count


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize(("keep", "holders", "count"), [(None, 0, 1), (False, 0, 0), (True, 1, 0)])
def test_release_keeps_the_minimum_hold_on_request_and_warns_by_default(
    cluster: FakeCluster, caplog: pytest.LogCaptureFixture, is_async: bool, keep: bool | None, holders: int, count: int
) -> None:
    if is_async:
        async_lock = asyncio.run(cluster.async_client().acquire("a", at_least=3600))
        asyncio.run(async_lock.release(keep=keep))
    else:
        lock = cluster.client().acquire("a", at_least=3600)
        lock.release(keep=keep)
        lock.release()
    assert (len(cluster.holders("a")), caplog.text.count("minimum hold")) == (holders, count)


def test_release_does_not_warn_in_a_block_or_if_no_minimum_hold_applies(
    cluster: FakeCluster, caplog: pytest.LogCaptureFixture
) -> None:
    client = cluster.client()
    with client.lock("a", at_least=3600) as lock:
        lock.release()
    client.acquire("a", wait=0).release()
    for interrupt in cluster.revoke, cluster.expire:
        lock = client.acquire("a", wait=0, at_least=3600)
        interrupt("a")
        lock.release()
    assert "minimum hold" not in caplog.text


def test_try_acquire_with_a_wait_warns_once_per_client(cluster: FakeCluster, caplog: pytest.LogCaptureFixture) -> None:
    client, async_client = cluster.client(), cluster.async_client()
    with client.lock("a"):
        for wait, count in (0, 0), (5, 2), (5, 2):
            assert client.try_acquire("a", wait=wait) is None
            assert asyncio.run(async_client.try_acquire("a", wait=wait)) is None
            assert caplog.text.count("ignores `wait`") == count
