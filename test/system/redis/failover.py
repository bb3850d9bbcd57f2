"""The same as failover.js, for redis-py. Usage: `failover.py PORT...`"""
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import redis
from redis.cluster import RedisCluster

nodes = [("127.0.0.1", int(port)) for port in sys.argv[1:]]
clients = {"sentinel mode": redis.Sentinel(nodes).master_for("mymaster"), "cluster mode": RedisCluster(*nodes[0])}
locks = {mode: client.lock(f"{os.getpid()} {mode}", timeout=600, thread_local=False) for mode, client in clients.items()}
assert all(lock.acquire(blocking=False) for lock in locks.values())
print("ready", flush=True)
input()
began = time.monotonic()


def extend(mode):
    name = f"redis-py {redis.__version__}, {mode}"
    while True:
        try:
            locks[mode].reacquire()
            return f"ok    {name}: {time.monotonic() - began:.1f} s"
        except Exception as error:
            if time.monotonic() - began > 60:
                return f"FAIL  {name}: {error!r}"
            time.sleep(0.2)


with ThreadPoolExecutor() as pool:
    results = list(pool.map(extend, locks))
print("\n".join(results))
sys.exit(any(result.startswith("FAIL") for result in results))
