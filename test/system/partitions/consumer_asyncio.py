"""The asyncio form of `examples/divide-partitions/consumer.py`."""

import asyncio
import signal

from holdfast import AsyncClient, AsyncLock


async def consume(partition: int, lock: AsyncLock) -> None:
    print(f"started partition {partition} with token {lock.token}")
    while True:
        lock.check()
        await asyncio.sleep(0.1)  # Your work goes here, one step at a time.


async def main() -> None:
    async with AsyncClient() as client:
        for number in signal.SIGINT, signal.SIGTERM:
            asyncio.get_running_loop().add_signal_handler(number, client.abort)
        await client.partitions("orders", 256, consume, ttl=10)


asyncio.run(main())
