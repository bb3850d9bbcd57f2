"""Uses the lock of python-etcd3 and prints what happens."""
import sys, threading
import etcd3
host, port = sys.argv[1].split(":")
def say(f):
    try: return f()
    except Exception as e: return type(e).__name__
client, other = etcd3.client(host=host, port=int(port)), etcd3.client(host=host, port=int(port))
lock, second = client.lock("toot", ttl=5), other.lock("toot", ttl=5)
print("acquired", lock.acquire(timeout=3), lock.is_acquired(), second.is_acquired())
print("second", say(lambda: second.acquire(timeout=1)))
print("refreshed", [r.TTL for r in lock.refresh()])
threading.Timer(0.5, lock.release).start()
event = other.watch_once("/locks/toot", timeout=5)
print("event", type(event).__name__, event.key)
print("second has it", second.acquire(timeout=1), second.is_acquired(), "first releases", lock.release())
print("second", second.release(), second.is_acquired())
with client.lock("toot") as held:
    print("with", held.is_acquired())
lease = client.lease(10)
print("lease", lease.granted_ttl, 8 < lease.remaining_ttl <= 10, lease.keys)
client.close(); other.close()
