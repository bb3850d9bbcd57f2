"""Runs the redis-py lock through its documented use and its failure cases. `story.py PORT` prints the results."""
import json
import sys
import time

import redis

port = int(sys.argv[1])


def outcome_of(attempt):
    try:
        return attempt()
    except Exception as error:
        return f"{type(error).__name__}: {error}"


def left(name):
    return 5 * round(ours.pttl(name) / 5000)


ours, theirs = redis.Redis(port=port), redis.Redis(port=port)
lock = ours.lock("nightly-report", timeout=15)
other = theirs.lock("nightly-report", timeout=15, blocking_timeout=0.3)
lines = [["acquired", lock.acquire(), lock.owned(), other.locked(), other.owned()]]
lines.append(["another client", other.acquire(), other.acquire(blocking=False)])
lines.append(["extended", lock.extend(10), left("nightly-report")])
lines.append(["shortened", lock.extend(5, replace_ttl=True), left("nightly-report")])
lines.append(["as before", lock.reacquire(), left("nightly-report")])
lines.append(["released", outcome_of(lock.release), outcome_of(lock.release)])
endless = ours.lock("endless")
lines.append(["without a timeout", endless.acquire(), ours.ttl("endless"), outcome_of(endless.release)])
short = ours.lock("short", timeout=1)
short.acquire()
time.sleep(1.4)
lines.append(["too late", outcome_of(lambda: short.extend(1)), outcome_of(short.release)])
with ours.lock("with", timeout=5):
    lines.append(["in a block", theirs.exists("with")])
lines.append(["after it", theirs.exists("with")])
print(json.dumps({f"redis-py {redis.__version__}": lines}))
