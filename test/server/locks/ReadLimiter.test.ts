/** Large reads on a node whose leader responds only when the test lets it. */
import { assert, describe, it } from "@effect/vitest"
import { Array, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import type { NodeTooOld, Unreadable } from "../../../src/api/Problems.ts"
import { answer, type LockQuery } from "../../../src/lock/LockQuery.ts"
import { RequestFailed } from "../../../src/node/NodeErrors.ts"
import type { RaftNode } from "../../../src/node/RaftNode.ts"
import { Draining } from "../../../src/server/locks/Drain.ts"
import { largeReadMillisMax, recordsInFlightMax, smallReadMax } from "../../../src/server/locks/ReadLimiter.ts"
import { makeReads } from "../../../src/server/locks/Reads.ts"
import { acquire } from "../../lock/support/commands.ts"
import { Story } from "../../lock/support/Story.ts"

const { table } = new Story({ ann: 1_000 })
const addHolders = (lock: string, count: number, more = {}) =>
  table.apply(
    1,
    Array.makeBy(count, (at) => acquire(lock + at, "ann", { lock, owner: `${at}`, mode: "shared", ...more }))
  )
addHolders("small", smallReadMax)
addHolders("large", recordsInFlightMax / 2)
addHolders("values", 200, { value: "v".repeat(4_096) })

const settle = Effect.replicateEffect(Effect.yieldNow, 10)

const forkMany = <A, E>(count: number, read: Effect.Effect<A, E>) =>
  Effect.tap(Effect.replicateEffect(Effect.forkChild(read), count), settle)

const makeNode = () => {
  /** For each query that was sent to the leader, a function that completes the query. */
  const sent: Array<(failure?: RequestFailed) => void> = []
  const queryStale = (query: LockQuery) => Effect.sync(() => answer(table, query, 1))
  const node = {
    freshness: { isKnown: true },
    isDiverged: () => false,
    status: Effect.succeed({ waitsFor: null }),
    readSize: table.readSize,
    queryStale,
    query: (query: LockQuery) =>
      Effect.callback<unknown, RequestFailed>((resume) =>
        void sent.push((failure) => resume(failure ?? queryStale(query)))
      )
  }
  return { sent, ...makeReads(node as unknown as RaftNode["Service"], new Draining()) }
}

const page = { consistency: "linearizable", limit: 10 } as const

const cases: Record<
  string,
  [inFlight: number, (node: ReturnType<typeof makeNode>) => Effect.Effect<unknown, NodeTooOld | Unreadable>]
> = {
  "a lock with many holders": [2, ({ get }) => get("large", "linearizable")],
  "a lock with long values": [1, ({ get }) => get("values", "linearizable")],
  "an explanation": [2, ({ explain }) => explain("large", "linearizable")],
  "a list": [1, ({ list }) => list(page)],
  "a list without the long values": [2, ({ list }) => list({ ...page, prefix: "large" })],
  "a search": [3, ({ search }) => search(page)]
}

describe("Large reads", () => {
  it.effect.each(Object.keys(cases))(
    "reads beyond the size in flight wait for a response: %s",
    (name) =>
      Effect.gen(function*() {
        const [inFlight, read] = cases[name]!
        const node = makeNode()
        const [first] = yield* forkMany(5, read(node))
        assert.lengthOf(node.sent, inFlight)
        node.sent[0]!()
        yield* Effect.andThen(Fiber.join(first!), settle)
        assert.lengthOf(node.sent, inFlight + 1)
      })
  )

  it.effect("small reads and stale reads do not wait for queued large reads", () =>
    Effect.gen(function*() {
      const { get, sent } = makeNode()
      yield* forkMany(5, get("large", "linearizable"))
      yield* forkMany(200, get("small", "linearizable"))
      assert.lengthOf(sent, 202)
      assert.lengthOf((yield* get("large", "stale")).holders, recordsInFlightMax / 2)
    }))

  it.effect("large stale reads run one batch per iteration of the event loop", () =>
    Effect.gen(function*() {
      const read = Effect.forkChild(makeNode().get("large", "stale"), { startImmediately: true })
      const fibers = yield* Effect.replicateEffect(read, 5)
      assert.lengthOf(fibers.filter((fiber) => fiber.pollUnsafe() !== undefined), 2)
      assert.lengthOf(yield* Fiber.joinAll(fibers), 5)
    }))

  it.effect("a queued read that is interrupted never reaches the leader", () =>
    Effect.gen(function*() {
      const { get, sent } = makeNode()
      yield* Fiber.interruptAll(yield* forkMany(5, get("large", "linearizable")))
      yield* settle
      assert.lengthOf(sent, 2)
    }))

  it.effect("queued reads fail with the first read that finds no leader, and a later read is sent", () =>
    Effect.gen(function*() {
      const { get, sent } = makeNode()
      const fibers = yield* forkMany(5, Effect.flip(get("values", "linearizable")))
      sent[0]!(new RequestFailed({ reason: "no-leader" }))
      assert.deepStrictEqual(
        (yield* Fiber.joinAll(fibers)).map(({ _tag }) => _tag),
        Array.replicate("NoLeader" as const, 5)
      )
      yield* forkMany(1, get("values", "linearizable"))
      assert.lengthOf(sent, 2)
    }))

  it.effect("a queued read fails with Overloaded at its time limit, and not before", () =>
    Effect.gen(function*() {
      const [, queued] = yield* forkMany(2, Effect.flip(makeNode().get("values", "linearizable")))
      yield* TestClock.adjust(largeReadMillisMax - 1)
      assert.isUndefined(queued!.pollUnsafe())
      yield* TestClock.adjust(1)
      assert.strictEqual((yield* Fiber.join(queued!))._tag, "Overloaded")
    }))
})
