"""Runs a scheduled job once for its key. If the job fails or is stopped, a waiting host takes over."""

import signal
import sys

from holdfast import AlreadyDone, Client, Lock

date, *customers = sys.argv[1:]


def send_invoices(lock: Lock) -> None:
    for customer in customers:
        lock.check()
        print("invoicing", customer)
        lock.sleep(1)  # Your work goes here.


with Client(["http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"]) as client:
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: client.abort())
    result = client.once("invoices", date, send_invoices)
    if isinstance(result, AlreadyDone):
        print("already done by", result.label)
