/**
 * Conformance scenarios on a healthy cluster: the lock types, waits, renewal, revocation and shutdown.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import {
  becomesFree,
  behindGateway,
  enqueue,
  failure,
  finish,
  granted,
  handOver,
  hold,
  lossReason,
  renewedTtlMs,
  type Scenario,
  shortTtlMs
} from "./Scenario.ts"

export const contention: Scenario = {
  title: "contention: waiters get the lock in FIFO order, with rising tokens",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, name } = context
    const holder = yield* hold(client, { name })
    const waiters = yield* Effect.replicateEffect(enqueue(cluster, client, { name }), 3)
    yield* handOver(context, holder, waiters)
  })
}

export const modes: Scenario = {
  title: "modes: readers share a lock, and a semaphore admits as many holders as it has permits",
  run: Effect.fnUntraced(function*({ client, name }) {
    const readers = yield* Effect.replicateEffect(hold(client, { name, shared: true }), 2)
    assert.equal(yield* failure(client, { name, waitMs: 0 }), "lock-held")
    const semaphore = { name: `${name}/semaphore`, permits: 2 }
    const holders = yield* Effect.replicateEffect(hold(client, semaphore), 2)
    assert.equal(yield* failure(client, { ...semaphore, waitMs: 0 }), "lock-held")
    assert.equal(yield* failure(client, { ...semaphore, permits: 3 }), "mode-conflict")
    yield* Effect.forEach([...readers, ...holders], finish)
  })
}

export const endedWaits: Scenario = {
  title: "waits: a timeout or a cancellation leaves the queue",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    const rival = yield* cluster.acquire(name)
    assert.equal(yield* failure(client, { name, waitMs: 500 }), "wait-timeout")
    yield* cluster.waitFor(name, "the queue is empty", ({ queueLength }) => queueLength === 0)
    const waiter = yield* enqueue(cluster, client, { name })
    assert.equal(yield* waiter.cancel, "cancelled")
    yield* rival.release
    yield* becomesFree(cluster, name)
  })
}

export const interruptedAcquires: Scenario = {
  title: "waits: a cancellation at any moment of an acquire leaves nothing behind",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    for (const millis of [0, 1, 2, 3, 5, 8, 12, 18, 27, 40, 60, 90, 140, 200]) {
      const run = yield* client.run({ name, ttlMs: 600_000 })
      yield* Effect.sleep(millis)
      assert.ok(["cancelled", null].includes(yield* run.abort))
    }
    yield* finish(yield* hold(client, { name }))
    yield* becomesFree(cluster, name)
  })
}

export const acquireAfterCancel: Scenario = {
  title: "waits: after a cancellation at a distant node, the client's next acquire finds the lock free",
  transport: "stream",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, gateway, name } = yield* behindGateway(context)
    // The grant never arrives, and the other responses are late.
    yield* gateway.use(({ fields }, forward) =>
      Effect.tap(forward, fields["waitMs"] ? Effect.never : Effect.sleep(300))
    )
    const canceled = yield* client.run({ name, ttlMs: 120_000 })
    yield* cluster.waitFor(name, "the lock is granted", ({ holders }) => holders.length === 1)
    assert.equal(yield* canceled.cancel, "cancelled")
    yield* finish(yield* hold(client, { name, waitMs: 0 }))
  })
}

export const renewal: Scenario = {
  title: "renewal: a holder keeps its lock, and a waiter its place, for longer than the TTL",
  run: Effect.fnUntraced(function*(context) {
    const { client, cluster, name } = context
    const ttlMs = 12_000
    const holder = yield* hold(client, { name, ttlMs })
    const waiters = [yield* enqueue(cluster, client, { name, ttlMs }), yield* enqueue(cluster, client, { name })]
    yield* Effect.sleep(ttlMs + 1_000)
    yield* handOver(context, holder, waiters)
  })
}

export const atLeast: Scenario = {
  title: "atLeast: the lock stays taken after the work, and an impossible duration fails before the work",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    assert.equal(yield* failure(client, { name, atLeastMs: 30 * 86_400_000 }), "invalid-request")
    const job = yield* hold(client, { name, ttlMs: 30_000, atLeastMs: 3_600_000 })
    assert.ok((yield* cluster.inspect(name)).holders[0]!.expiresInMs <= 30_000, "a crash would block the lock")
    yield* finish(job)
    const { holders } = yield* cluster.waitFor(name, "the lock is kept", ({ holders }) => holders[0]?.kept === true)
    assert.ok(holders[0]!.expiresInMs > 3_000_000)
    assert.equal(yield* failure(client, { name, atLeastMs: 3_600_000 }), "lock-held", "the default wait is not 0")
  })
}

export const election: Scenario = {
  title: "election: a deposed leader campaigns again, behind the other candidate",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    assert.equal(yield* client.leader(name), null)
    const first = yield* hold(client, { name, lead: true, value: "first", ttlMs: 15_000 })
    const second = yield* enqueue(cluster, client, { name, lead: true, value: "second" })
    assert.equal(yield* client.leader(name), "first")
    yield* cluster.free(name, 0)
    yield* granted(second)
    assert.equal(yield* client.leader(name), "second")
    assert.equal(yield* lossReason(first), "freed")
    yield* finish(second)
    assert.ok((yield* granted(first)) > first.token)
    yield* finish(first)
  })
}

export const forceRelease: Scenario = {
  title: "force-release: the holder gets a notice while it still holds the lock, and then the loss",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    const holder = yield* hold(client, { name, ttlMs: 15_000 })
    yield* cluster.free(name, 600_000)
    assert.equal((yield* holder.events.next("notice")).by, "operator")
    assert.ok(yield* holder.isHeld)
    yield* cluster.free(name, 0)
    assert.equal(yield* lossReason(holder), "freed")
    assert.equal(yield* holder.finish, "lock-lost")
  })
}

export const ignoredNotice: Scenario = {
  title: "force-release: a holder that ignores the notice loses the lock before the next client gets it",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    const holder = yield* hold(client, { name, ttlMs: shortTtlMs })
    yield* Effect.exit(cluster.free(name, 1_000)) // Fails if the machine has stalled and the lease has expired.
    yield* cluster.acquire(name)
    assert.ok(!(yield* holder.isHeld), "the lock is still held after another client got it")
    assert.equal(yield* holder.finish, "lock-lost")
  })
}

export const shutdown: Scenario = {
  title: "shutdown: close signals the loss, ends waits, and releases a lock only when its work has ended",
  run: Effect.fnUntraced(function*({ adapter, client: other, cluster, name }) {
    const client = yield* adapter.open(cluster.urls())
    const holder = yield* hold(client, { name })
    const waiter = yield* enqueue(cluster, client, { name })
    yield* client.close
    assert.equal(yield* lossReason(holder), "closed")
    assert.notEqual((yield* waiter.events.next("done")).error, null)
    const returnedEarly = yield* Effect.timeoutOption(client.events.next("closed"), 2_000)
    // However slow the machine is, a premature release would overtake these requests of the same process.
    yield* Effect.replicateEffect(Effect.flatMap(hold(other, { name: `${name}/other` }), finish), 2)
    const tokens = (yield* cluster.inspect(name)).holders.map(({ token }) => token)
    assert.deepEqual(tokens, [holder.token], "the lock was released while the work was running")
    assert.equal(returnedEarly._tag, "None", "close returned while the work was running")
    assert.equal(yield* holder.finish, "lock-lost")
    yield* client.events.next("closed")
    yield* becomesFree(cluster, name)
  })
}

export const stuckShutdown: Scenario = {
  title: "shutdown: if the work does not end, close returns and the lock is renewed until it does",
  run: Effect.fnUntraced(function*({ adapter, cluster, name }) {
    const client = yield* adapter.open(cluster.urls())
    const holder = yield* hold(client, { name, ttlMs: renewedTtlMs })
    yield* client.close
    yield* client.events.next("closed")
    yield* cluster.waitForRenewal(name)
    assert.equal(yield* holder.finish, "lock-lost")
    yield* becomesFree(cluster, name)
  })
}
