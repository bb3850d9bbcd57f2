"""The work of the README's applications. It logs its start and end, and lasts until the file `killed` exists."""

import asyncio
import time
from pathlib import Path


def _log(customer: str, line: str) -> None:
    with Path(f"{customer}.log").open("a") as log:
        log.write(f"{line}\n")


def _may_end() -> bool:
    return Path("killed").exists()


def send_invoices(customer: str, token: int) -> None:
    _log(customer, f"begin {token}")
    while not _may_end():
        time.sleep(0.1)
    time.sleep(0.05)
    _log(customer, f"end {token}")


async def send_invoices_async(customer: str, token: int) -> None:
    await asyncio.to_thread(send_invoices, customer, token)
