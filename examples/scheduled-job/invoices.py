"""Runs a scheduled job on one host. After SIGTERM, the job has 20 seconds to finish, and is then aborted."""

import signal
import sys

from holdfast import Client, LockHeld

with Client(["http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"]) as client:
    signal.signal(signal.SIGALRM, lambda *_: client.abort())
    signal.signal(signal.SIGTERM, lambda *_: signal.alarm(20))
    try:
        with client.lock("invoices", ttl=60, at_least=600) as lock:
            for customer in sys.argv[1:]:
                print("invoicing", customer)
                lock.sleep(1)  # Your work goes here.
                lock.check()
    except LockHeld:
        print("another host runs the job")
