"""Many blocked threads must not compete with the I/O loop for the GIL."""

import asyncio
from functools import partial

from holdfast._threads import Threads

from simulation import simulated


@simulated
async def test_32_threads_are_woken_at_a_time_and_one_per_millisecond_if_they_do_not_run() -> None:
    threads, woken = Threads(), list[int]()
    for caller in range(100):
        threads.blocked.add(caller)
        threads.wake(caller, partial(woken.append, caller))
    assert len(woken) == 32
    await asyncio.sleep(0.0025)
    assert len(woken) == 34
    threads.blocked.difference_update(woken)
    await asyncio.sleep(0.001)
    assert woken == list(range(66))
