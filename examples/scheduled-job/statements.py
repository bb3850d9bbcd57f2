"""Runs a scheduled job on one host, while the others wait to take over. A marker lock records a complete run."""

import signal
import sys
from datetime import timedelta

from holdfast import Client

marker = f"statements/{sys.argv[1]}/done"
marker_hold = timedelta(hours=2)

with Client(["http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"]) as client:
    signal.signal(signal.SIGTERM, lambda *_: client.abort())
    with client.lock("statements", wait=1800) as lock:
        if client.holders(marker):
            print("the run is complete")
        else:
            # Fails before the work if the cluster would reject the marker's hold, whose limit is that of a TTL.
            client.acquire("statements/probe", shared=True, wait=0, ttl=marker_hold).release()
            for customer in sys.argv[2:]:
                lock.check()
                print("mailing", customer)
                lock.sleep(1)  # Your work goes here.
            lock.check()
            client.acquire(marker, at_least=marker_hold).release()
