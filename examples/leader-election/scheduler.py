"""Works only while this instance is the leader. After SIGTERM, it finishes its step and then resigns."""

import signal
import sys
from contextlib import suppress

from holdfast import Aborted, Client, Lock


def schedule(lock: Lock) -> None:
    print("elected with token", lock.token)
    try:
        while True:
            lock.check()
            lock.sleep(0.1)  # Your work goes here, one step at a time.
    finally:
        print("no longer the leader")


with Client(["http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"]) as client:
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: client.abort())
    with suppress(Aborted):
        client.lead("elections/scheduler", schedule, ttl=10, value=sys.argv[1])
