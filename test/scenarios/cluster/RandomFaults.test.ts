/**
 * Injects random node, link and disk faults while clients acquire locks and disconnect. Afterward the state agrees with
 * every response, and no disconnected caller holds or waits for a lock. Each seed gives one reproducible history.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Option, Random } from "effect"
import { TestClock } from "effect/testing"
import type { NodeId } from "../../../src/raft/Membership.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { type Cluster, clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

/** A client's request to one node. */
type Client = (asked: NodeId, name: string) => Effect.Effect<void>

const seeds = [1, 2, 3, 4]

// No lease expires during a history, so any leaked lock is visible.
const lasting = { ...wanted, ttlMs: 86_400_000 }

const below = (limit: number) => Random.nextIntBetween(0, limit - 1)

/** Injects or heals one more link or disk fault. */
const injectFault = Effect.fnUntraced(function*({ disk, ids, network }: Cluster) {
  const at = yield* below(ids.length)
  const [one, other] = [ids[at]!, ids[(at + 1) % ids.length]!]
  const verbs = [
    network.partition(one, other, { silent: yield* Random.nextBoolean }),
    network.hold(one, other),
    network.hold(other, one),
    network.delay(one, other, yield* below(200)),
    network.repair(one, other),
    Effect.sync(() => disk(one).trouble("full")),
    Effect.sync(() => disk(one).trouble(null))
  ]
  yield* verbs[yield* below(verbs.length)]!
})

const heal = Effect.fnUntraced(function*({ disk, ids, isUp, network, others, start }: Cluster) {
  for (const id of ids) {
    disk(id).trouble(null)
    for (const other of others(id)) yield* network.repair(id, other)
    if (!isUp(id)) yield* start(id)
  }
})

const cutAll = ({ ids, network }: Cluster) =>
  Effect.forEach(ids, (id) => network.isolate(id, { silent: true }), { discard: true })

/**
 * Clients send requests to every running node during the faults. A fault-free period follows that is longer than any
 * wait. One interval has no possible leader, so every history includes rejections.
 */
const history = Effect.fnUntraced(
  function*<E, R>(cluster: Cluster, nextFault: Effect.Effect<void, E, R>, client: Client) {
    for (let step = 0; step < 250; step++) {
      if (step === 100) yield* Effect.andThen(heal(cluster), cutAll(cluster))
      if (step === 200) yield* heal(cluster)
      if ((step < 100 || step > 200) && (yield* below(8)) === 0) yield* nextFault
      for (const id of cluster.ids) {
        if (!cluster.isUp(id) || (yield* below(5)) > 0) continue
        yield* Effect.forkChild(client(id, `${step} at ${id}`), { startImmediately: true })
      }
      yield* TestClock.adjust(yield* below(60))
    }
    yield* heal(cluster)
    yield* TestClock.adjust(60_000)
  }
)

/** The results of acquires for uncontended locks: a token, an error, or no response yet. */
type Results = Map<string, number | string | null>

const crashOrStart = Effect.fnUntraced(function*(cluster: Cluster, results: Results) {
  const id = cluster.ids[yield* below(cluster.ids.length)]!
  if (!cluster.isUp(id)) return yield* cluster.start(id)
  yield* cluster.crash(id)
  for (const [name, what] of results) if (what === null && name.endsWith(id)) results.set(name, "OutcomeUnknown")
})

describe("The responses that callers received", () => {
  for (const seed of seeds) {
    clusterTest(`every response agrees with the final state after random faults (seed ${seed})`, function*() {
      const cluster = yield* makeCluster(3)
      const { locks } = cluster.at(yield* cluster.elect)
      const { session } = yield* during(locks.openSession({ ttlMs: 86_400_000, label: "" }))
      const results: Results = new Map()
      const nextFault = Effect.flatMap(
        below(3),
        (one) => one === 0 ? crashOrStart(cluster, results) : injectFault(cluster)
      )
      yield* history(cluster, nextFault, (asked, name) => {
        results.set(name, null)
        return cluster.at(asked).locks.acquire(name, { ...lasting, session }).pipe(
          Effect.match({ onFailure: ({ _tag }) => _tag, onSuccess: ({ token }) => token }),
          Effect.map((what) => void results.set(name, what))
        )
      })
      const found = yield* tokens(cluster)
      assert.strictEqual(new Set(found.values()).size, found.size, "no token is given twice")
      for (const [name, what] of results) {
        assert.isNotNull(what, `${name} is answered`)
        if (what === "OutcomeUnknown") continue
        assert.strictEqual(found.get(name), isToken(what) ? what : undefined, `${name}: ${what}`)
      }
      const all = [...results.values()]
      for (const isSeen of [isToken, isRefusal]) assert.isAbove(all.filter(isSeen).length, 3)
    })
  }
})

const isToken = (what: unknown) => typeof what === "number"
const isRefusal = (what: unknown) => what === "NoLeader"

/** The token of every lock that is held. */
const tokens = Effect.fnUntraced(function*(cluster: Cluster) {
  const { locks } = cluster.at(yield* cluster.elect)
  const page = yield* during(locks.list({ limit: 1000, consistency: "linearizable" }))
  assert.isNull(page.cursor)
  return new Map(page.locks.map(({ holders, name }) => [name, holders[0]!.token]))
})

/** Requests the lock, disconnects after a while, and releases any grant, retrying if necessary. */
const impatient = (cluster: Cluster, usage: Usage): Client =>
  Effect.fnUntraced(function*(asked) {
    const { locks } = cluster.at(asked)
    const waitMs = (yield* Random.nextBoolean) ? 0 : 3_600_000
    const answer = yield* Effect.option(locks.acquire("door", { ...lasting, waitMs })).pipe(
      Effect.timeoutOption(yield* below(1500))
    )
    const grant = Option.getOrNull(Option.flatten(answer))
    if (Option.isNone(answer)) usage.disconnects += 1
    if (grant === null) return
    usage.inside += 1
    usage.visits += 1
    assert.strictEqual(usage.inside, 1, "nobody else is inside")
    yield* Effect.sleep(yield* below(30))
    usage.inside -= 1
    const release = SessionApi.release(locks, "door", { session: grant.session, token: grant.token })
    yield* release.pipe(Effect.catchTag("NotHolder", () => Effect.void), Effect.retry({ times: 100 }), Effect.orDie)
  })

interface Usage {
  inside: number
  visits: number
  disconnects: number
}

describe("A lock whose callers disconnect", () => {
  for (const seed of seeds) {
    clusterTest(`a lock has at most one holder and never leaks when callers disconnect (seed ${seed})`, function*() {
      const cluster = yield* makeCluster(3)
      yield* cluster.elect
      const usage: Usage = { inside: 0, visits: 0, disconnects: 0 }
      yield* history(cluster, injectFault(cluster), impatient(cluster, usage))
      const { locks } = cluster.at(yield* cluster.elect)
      const { holders, queueLength } = yield* during(locks.get("door", "linearizable"))
      assert.deepStrictEqual([holders, queueLength, usage.inside], [[], 0, 0])
      assert.isAbove(Math.min(usage.visits, usage.disconnects), 3)
    })
  }
})
