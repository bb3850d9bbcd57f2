"""The cost of acquiring many locks in one call."""

from unittest.mock import patch

from holdfast._latch import Latch
from holdfast.testing import FakeCluster


def test_ten_times_the_locks_need_about_ten_times_the_subscriptions(cluster: FakeCluster) -> None:
    def subscriptions(count: int) -> int:
        with (
            patch.object(Latch, "subscribe", autospec=True, side_effect=Latch.subscribe) as subscribe,
            cluster.client().locks([f"lock-{i}" for i in range(count)], ttl=3600),
        ):
            return int(subscribe.call_count)

    assert subscriptions(200) < 15 * subscriptions(20)
