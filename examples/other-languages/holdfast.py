"""A minimal Holdfast lock that needs only Python's standard library (3.7 or later).

For production, use the package in clients/python. It adds bounded waits, asyncio, semaphores, leader election and more.
"""

import contextlib
import http.client
import json
import os
import ssl
import sys
import threading
import time
import urllib.error
import urllib.request


def now():
    """Monotonic seconds. Where possible, the clock keeps counting while the machine is suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic()


class LockLost(Exception):
    pass


class Lock:
    """`with Lock(nodes, "report") as lock:` waits for the lock and renews it. Call `lock.check()` before each step.

    Only this process holds the lock. A forked child neither renews nor releases it.
    """

    node = 0  # The index of the node to try first. All locks share it, so only one has to wait for a failed node.

    def __init__(self, nodes, name, ttl=15.0, label="python", key=None, certificate=None):
        """A secure cluster requires an access key. `certificate` is the file with the nodes' certificate."""
        self.nodes, self.name, self.ttl, self.label, self.key = nodes, name, ttl, label, key
        self.trusted = ssl.create_default_context(cafile=certificate)
        self.trusted.check_hostname = certificate is None

    def __enter__(self):
        self.holder = os.getpid()
        while True:
            self.lost_at, self.done = float("inf"), threading.Event()
            sent = now()
            status, opened = self.ask("/v1/sessions", {"ttlMs": int(self.ttl * 1000), "label": self.label})
            if status != 201:
                raise RuntimeError(opened["detail"])
            self.session, self.lost_at = opened["session"], sent + 0.9 * self.ttl
            threading.Thread(target=self.renew, args=(self.done,), daemon=True).start()
            status = 202
            while status == 202:  # still waiting: the same request keeps its place
                wanted = {"name": self.name, "session": self.session, "waitMs": 10**12, "pollMs": 10000}
                status, answer = self.ask("/v1/locks/acquire", wanted, timeout=15)
            if status == 200 and now() < self.lost_at:
                self.token = answer["token"]
                return self
            self.done.set()
            if status not in (200, 404):  # 404: the session expired during the wait
                raise RuntimeError(answer["detail"])

    def __exit__(self, *_):
        """Ends the session, which releases the lock. If no node responds, the lock expires after its TTL."""
        if os.getpid() != self.holder:
            return
        self.done.set()
        with contextlib.suppress(TimeoutError):
            self.ask("/v1/sessions/end", {"session": self.session}, until=now() + 5)

    def check(self):
        """Raises LockLost before the cluster can grant the lock to anyone else."""
        if os.getpid() != self.holder:
            told = f'process {self.holder} has the lock "{self.name}", and only it can check it: '
            raise RuntimeError(told + "this one was forked from it")
        if now() >= self.lost_at:
            raise LockLost(self.name)

    def renew(self, done):
        while not done.wait(self.ttl / 3) and now() < self.lost_at:
            sent, session = now(), {"session": self.session}
            try:
                status, _ = self.ask("/v1/sessions/renew", session, self.ttl / 6, self.lost_at)
            except TimeoutError:
                return
            if now() < self.lost_at:  # a lost lock stays lost
                self.lost_at = sent + 0.9 * self.ttl if status == 200 else 0

    def ask(self, path, body, timeout=2.0, until=float("inf")):
        """Tries the nodes in turn until one gives a definite response. The timeout grows with each round."""
        first = node = Lock.node
        while now() < until:
            url = self.nodes[node % len(self.nodes)] + path
            rounds = min(1 + (node - first) // len(self.nodes), 3)
            request = urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"})
            if self.key and url.startswith("https:"):
                request.add_header("Authorization", "Bearer " + self.key)
            try:
                with urllib.request.urlopen(request, timeout=timeout * rounds, context=self.trusted) as response:
                    return response.status, json.loads(response.read() or "{}")
            except urllib.error.HTTPError as error:
                if error.code != 429 and error.code < 500:
                    return error.code, json.loads(error.read())
            except (OSError, http.client.HTTPException) as error:
                print(url, error, file=sys.stderr)
            Lock.node = node = node + 1
            time.sleep(0.2)
        raise TimeoutError


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(f"usage: {sys.argv[0]} LOCK TTL STEPS, such as: {sys.argv[0]} report 15 50")
    cluster = os.environ.get("HOLDFAST_HTTP", "http://127.0.0.1:8081,http://127.0.0.1:8082,http://127.0.0.1:8083")
    name, ttl, steps = sys.argv[1], float(sys.argv[2]), int(sys.argv[3])
    secure = {"key": os.environ.get("HOLDFAST_KEY"), "certificate": os.environ.get("HOLDFAST_CERTIFICATE")}
    try:
        with Lock(cluster.split(","), name, ttl, **secure) as lock:
            print("has the lock, with token", lock.token, flush=True)
            for _step in range(steps):
                lock.check()
                time.sleep(0.1)  # your work
        print("is done")
    except LockLost:
        sys.exit("has lost the lock, and stops")
