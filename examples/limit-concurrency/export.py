"""Exports tables on at most two hosts at a time. After SIGTERM, it keeps its permit until its work has stopped."""

import signal
import sys

from holdfast import Client

with Client(["http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"]) as client:
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: client.abort())
    with client.lock("exports", permits=2, ttl=30, wait=600) as permit:
        for table in sys.argv[1:]:
            print("exporting", table)
            permit.sleep(1)  # Your work goes here.
            permit.check()
