"""A host of Once.test.ts."""

import sys
import time
from functools import partial

from holdfast import Client, Lock


def work(key: str, lock: Lock) -> None:
    token = lock.token
    print("started", key, token, flush=True)
    time.sleep(0.05)
    if token % 7 == 0:
        raise RuntimeError("injected failure")
    print("finished", key, token, flush=True)


with Client() as client:
    print("ready", flush=True)
    for line in sys.stdin:
        try:
            client.once("job", line.strip(), partial(work, line.strip()), ttl=3)
            print("succeeded", line.strip(), flush=True)
        except Exception:
            print("failed", line.strip(), flush=True)
