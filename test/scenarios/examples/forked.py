"""Uses the lock in a process that was forked under it, and in a pool: only the parent gives it back."""
import json
import multiprocessing
import os
import sys
import urllib.request

sys.path.insert(0, sys.argv[1])
import holdfast

node = os.environ["HOLDFAST_HTTP"]


def checked(_):
    try:
        lock.check()
        return "holds it"
    except RuntimeError as why:
        return str(why)


def token():
    with urllib.request.urlopen(node + "/v1/locks/batch") as answer:
        return [holder["token"] for holder in json.loads(answer.read())["holders"]]


with holdfast.Lock([node], "batch") as lock:
    child = os.fork()
    if child == 0:
        sys.exit(0)  # leaves the `with` block, as the end of any child does
    os.waitpid(child, 0)
    with multiprocessing.get_context("fork").Pool(1) as pool:
        print(pool.map(checked, [1])[0].replace(str(os.getpid()), "PARENT"))
    lock.check()
    print("the parent holds it" if token() == [lock.token] else "the parent has lost it")
print("free" if token() == [] else "not free")
