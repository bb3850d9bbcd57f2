"""Saves a report in PostgreSQL, which rejects a stale holder. After a loss or SIGTERM, the transaction rolls back."""

import os
import signal
import sys

import psycopg

from holdfast import Client

with Client(["http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"]) as client:
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: client.abort())
    with client.lock("report", wait=60) as lock:
        body = sys.argv[1]  # Build the report here.
        with psycopg.connect(os.environ["DATABASE_URL"]) as database:  # Commits, unless the block raises.
            database.execute("SELECT holdfast_fence(%s, %s)", [lock.name, lock.token])
            database.execute("UPDATE report SET body = %s", [body])
            lock.check()
        print("saved with token", lock.token)
