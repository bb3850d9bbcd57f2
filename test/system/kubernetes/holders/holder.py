"""Holds a lock until it is lost."""

import time

from holdfast import Client

with Client() as client, client.lock("billing/python", ttl=30) as lock:
    print(f"acquired {lock.token}", flush=True)
    while True:
        lock.check()
        time.sleep(1)
