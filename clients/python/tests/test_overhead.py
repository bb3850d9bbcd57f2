"""One interpreter runs the whole client, so wakeups and garbage collections limit its throughput."""

import asyncio
import gc
from collections.abc import Iterator
from contextlib import closing
from unittest.mock import patch

import pytest

from holdfast._latch import Latch
from holdfast._runtime import _Loop, call_soon
from holdfast._session import Session
from holdfast.testing import FakeCluster

from support import TIMEOUT, eventually


@pytest.fixture
def _no_collections() -> Iterator[None]:
    gc.disable()
    yield
    gc.enable()


def is_freed(name: str) -> bool:
    return not any(type(each) is Session and each.name == name for each in gc.get_objects())


@pytest.mark.usefixtures("_no_collections")
def test_finished_block_is_freed_without_the_garbage_collector(cluster: FakeCluster) -> None:
    async def main() -> None:
        async with cluster.async_client().lock("asynchronous block"):
            assert not is_freed("asynchronous block")

    with cluster.client().lock("blocking block"):
        assert not is_freed("blocking block")
    asyncio.run(main())
    eventually(lambda: is_freed("blocking block") and is_freed("asynchronous block"))


def test_io_loop_is_woken_once_until_it_has_read_the_wakeup() -> None:
    with closing(_Loop()) as loop, patch.object(asyncio.SelectorEventLoop, "_write_to_self") as write:
        for wakeups in 1, 2:
            for _ in range(10):
                loop.call_soon_threadsafe(print)
            assert write.call_count == wakeups
            loop._read_from_self()


def test_interrupted_wakeup_of_the_io_loop_does_not_suppress_the_next() -> None:
    with closing(_Loop()) as loop, patch.object(asyncio.SelectorEventLoop, "_write_to_self") as write:
        write.side_effect = [KeyboardInterrupt, None]
        with pytest.raises(KeyboardInterrupt):
            loop.call_soon_threadsafe(print)
        loop.call_soon_threadsafe(print)
        assert write.call_count == 2


def test_latches_that_are_set_together_wake_the_loop_of_their_waiters_once() -> None:
    async def main() -> None:
        loop, latches = asyncio.get_running_loop(), [Latch[bool]() for _ in range(10)]

        def set_all() -> None:
            for latch in latches:
                latch.set(True)

        cancelled, *waiters = [asyncio.create_task(latch.wait_async()) for latch in latches]
        await asyncio.sleep(0)
        with patch.object(loop, "call_soon_threadsafe", wraps=loop.call_soon_threadsafe) as post:
            call_soon(set_all)
            eventually(lambda: post.called)
            cancelled.cancel()
            await asyncio.wait_for(asyncio.gather(*waiters), TIMEOUT)
        assert post.call_count == 1

    asyncio.run(main())
