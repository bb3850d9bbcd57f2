/** Tests admission control on whole nodes. */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { Flow } from "../../../src/node/admission/Flow.ts"
import { defaultWindowSize, WindowSize } from "../../../src/node/admission/Window.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import type { Locks } from "../../../src/server/locks/Locks.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { accountWith, as, change, tagOf, withKey } from "../../server/access/Accounts.ts"
import { clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"
import { portsOf } from "./GuardedNode.ts"

const start = Effect.fnUntraced(function*(size: WindowSize) {
  const cluster = yield* Effect.provideService(makeCluster(3), WindowSize, size)
  const leader = yield* cluster.elect
  yield* pass(100)
  return { cluster, leader, ...cluster.at(leader) }
})

const newClient = () => as({ ...noCredentials, flow: new Flow() })
const concurrently = <A, E>(count: number, call: (at: number) => Effect.Effect<A, E>) =>
  Effect.all(Array.from({ length: count }, (_, at) => call(at)), { concurrency: "unbounded" })
const lasting = { ...wanted, ttlMs: 60_000 }

/** Sends several seconds of work at once, and then times a renewal of a bursting client and another's acquire. */
const burst = Effect.fnUntraced(function*(size: WindowSize) {
  const { cluster, locks, node } = yield* start(size)
  for (const id of cluster.ids) cluster.disk(id).writesPerMilli(150)
  const clients = Array.from({ length: 10 }, newClient)
  const { session } = yield* during(locks.acquire("held", wanted))
  const { term } = yield* node.status
  const calls = yield* Effect.forkChild(
    concurrently(5_000, (at) => tagOf(clients[at % clients.length]!(locks.acquire(`burst/${at}`, lasting))))
  )
  yield* pass(100)
  const inTime = <A, E>(call: Effect.Effect<A, E>) => Effect.isSuccess(Effect.timeout(call, "1 second"))
  const bystanders = yield* during(
    Effect.all(
      {
        renewal: inTime(clients[0]!(SessionApi.renew(locks, session))),
        acquire: inTime(newClient()(locks.acquire("free", wanted)))
      },
      { concurrency: 2 }
    )
  )
  return { bystanders, calls, elections: Effect.map(node.status, (status) => status.term - term) }
})

describe("A burst of several seconds of work", () => {
  clusterTest("a renewal and another client's acquire take under a second, and the backlog drains", function*() {
    const { bystanders, calls, elections } = yield* burst(defaultWindowSize)
    assert.deepStrictEqual(bystanders, { renewal: true, acquire: true })
    assert.deepStrictEqual(new Set(yield* during(Fiber.join(calls))), new Set(["done"]))
    assert.strictEqual(yield* elections, 0)
  })

  clusterTest("control: without a limit on the window, both wait behind the burst", function*() {
    const { bystanders } = yield* burst({ min: Infinity, initial: Infinity, max: Infinity })
    assert.deepStrictEqual(bystanders, { renewal: false, acquire: false })
  })
})

describe("The window", () => {
  clusterTest("the waiters of a lock do not occupy the window of a follower", function*() {
    const { cluster, leader } = yield* start({ min: 2, initial: 2, max: 2 })
    const { locks, node } = cluster.at(cluster.others(leader)[0]!)
    yield* Effect.forkChild(concurrently(10, () => locks.acquire("door", { ...lasting, waitMs: 60_000 })))
    yield* pass(500)
    assert.include((yield* node.readings).admission, { inProgress: 0, queued: 0 })
    assert.strictEqual((yield* during(locks.get("door", "linearizable"))).queueLength, 9)
  })
})

describe("A wait that runs out in the queue", () => {
  for (const [name, expected] of [["free", "done"], ["held", "WaitTimeout"]] as const) {
    clusterTest(`the result for a ${name} lock is ${expected}`, function*() {
      const { cluster, locks } = yield* start({ min: 1, initial: 1, max: 1 })
      yield* during(locks.acquire("held", lasting))
      for (const id of cluster.ids) cluster.disk(id).syncTakes(100)
      yield* Effect.forkChild(concurrently(10, (at) => locks.acquire(`early/${at}`, lasting)))
      yield* pass(1)
      assert.strictEqual(yield* during(tagOf(locks.acquire(name, { ...lasting, waitMs: 50 }))), expected)
    })
  }
})

describe("A queued acquire", () => {
  /** A leader whose queue holds 200 ms of work. */
  const congested = Effect.gen(function*() {
    const { cluster, locks, node } = yield* start({ min: 1, initial: 1, max: 1 })
    const onLeader = Effect.provideService(RaftNode, node)
    yield* during(onLeader(accountWith("worker", "admin")))
    const guarded = yield* portsOf({ locks, node })
    const acquire = (name: string) => as(withKey("worker"))(tagOf(guarded.locks.acquire(name, lasting)))
    yield* during(Effect.andThen(guarded.guard.catchUpFor(withKey("worker")), acquire("first")))
    for (const id of cluster.ids) cluster.disk(id).syncTakes(10)
    yield* Effect.forkChild(concurrently(20, (at) => locks.acquire(`early/${at}`, lasting)))
    yield* pass(1)
    const queued = yield* Effect.forkChild(acquire("door"))
    yield* pass(1)
    const history = Effect.andThen(pass(500), during(locks.history("door", "linearizable")))
    return { grants: Effect.map(history, (found) => found.history.length), onLeader, queued }
  })

  clusterTest("a queued acquire is granted in its turn", function*() {
    assert.strictEqual(yield* (yield* congested).grants, 1)
  })

  clusterTest("a queued acquire is never granted if its client disconnects", function*() {
    const { grants, queued } = yield* congested
    yield* Fiber.interrupt(queued)
    assert.strictEqual(yield* grants, 0)
  })

  clusterTest("a queued acquire is never granted if its permission is revoked", function*() {
    const { grants, onLeader, queued } = yield* congested
    yield* during(onLeader(change({ _tag: "SetRights", account: "worker", may: ["look:*"] })))
    assert.deepStrictEqual([yield* during(Fiber.join(queued)), yield* grants], ["Forbidden", 0])
  })
})

describe("A request that is queued while its account changes", () => {
  /** Queues the request on a leader behind 300 ms of work. Returns its result, and the number of holders of `door`. */
  const outcomeOf = Effect.fnUntraced(
    function*(
      may: ReadonlyArray<string> | null,
      request: (locks: Locks["Service"]) => Effect.Effect<unknown, { readonly _tag: string }>,
      mayBefore: ReadonlyArray<string> = ["admin"]
    ) {
      const { cluster, locks, node } = yield* start({ min: 1, initial: 1, max: 1 })
      const onLeader = Effect.provideService(RaftNode, node)
      yield* during(onLeader(accountWith("worker", ...mayBefore)))
      const guarded = yield* portsOf({ locks, node })
      yield* during(Effect.andThen(guarded.guard.catchUpFor(withKey("worker")), locks.acquire("door", lasting)))
      const { session } = yield* during(locks.acquire("other", lasting))
      for (const id of cluster.ids) cluster.disk(id).syncTakes(10)
      yield* Effect.forkChild(concurrently(30, () => tagOf(SessionApi.end(locks, session))))
      yield* pass(1)
      const queued = yield* Effect.forkChild(as(withKey("worker"))(tagOf(request(guarded.locks))))
      yield* pass(1)
      if (may !== null) yield* during(onLeader(change({ _tag: "SetRights", account: "worker", may })))
      const result = yield* during(Fiber.join(queued))
      yield* pass(500)
      return [result, (yield* locks.get("door", "stale")).holders.length]
    }
  )
  const free = (locks: Locks["Service"]) => locks.free("door", { withinMs: 0, label: "", scope: "lock" })
  const read = (locks: Locks["Service"]) => locks.get("door", "linearizable")

  for (
    const [title, may, request, expected] of [
      ["control: a force-release ends the grant without a change", null, free, ["done", 0]],
      ["a force-release ends no grant after its permission is revoked", ["look:*"], free, ["Forbidden", 1]],
      ["a force-release must be retried after its permission is narrowed", ["free:door"], free, ["Overloaded", 1]],
      ["control: a read succeeds while it is still permitted", ["look:door"], read, ["done", 1]],
      ["a read fails after its permission is revoked", ["look:window"], read, ["Forbidden", 1]]
    ] as const
  ) {
    clusterTest(title, function*() {
      assert.deepStrictEqual(yield* outcomeOf(may, request), [...expected])
    })
  }

  const listing = { limit: 10, consistency: "linearizable" } as const
  const scopes = ["look:attic", "look:door"]

  for (
    const [name, request] of [
      ["a listing", (locks: Locks["Service"]) => locks.list(listing)],
      ["a search", (locks: Locks["Service"]) => locks.search(listing)],
      ["an etcd read", (locks: Locks["Service"]) => locks.readKeys({ compare: [], success: [], failure: [] })]
    ] as const
  ) {
    clusterTest(`${name} must be retried after one of several permissions is revoked`, function*() {
      assert.deepStrictEqual(yield* outcomeOf(["look:attic"], request, scopes), ["Overloaded", 1])
    })

    clusterTest(`control: ${name} succeeds without a change`, function*() {
      assert.deepStrictEqual(yield* outcomeOf(null, request, scopes), ["done", 1])
    })
  }
})
