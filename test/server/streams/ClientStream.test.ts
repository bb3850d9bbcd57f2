/**
 * The operations in flight on a stream: their limits, and what happens to them when the stream closes.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import type { Operation, Outcome } from "../../../src/api/rpc/StreamProtocol.ts"
import { encoding } from "../../../src/ports/rpc/Outcomes.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import type { Locks } from "../../../src/server/locks/Locks.ts"
import { ClientStream, concurrentReadsMax } from "../../../src/server/streams/ClientStream.ts"

const session = "s".repeat(22)

const acquire = (id: number, waitMs: number): Operation => ({
  _tag: "Acquire",
  id,
  seq: id,
  lock: "a",
  owner: "",
  waitMs
})

const release = (id: number): Operation => ({ _tag: "Release", id, seq: id, lock: "a", owner: "", token: 1 })

/** A stream whose operations complete only through `replies`. */
const makeStream = () => {
  const started: Array<number> = []
  const reads = { started: 0, interrupted: 0 }
  const replies: Array<(reply: object) => void> = []
  const undelivered = vi.fn<() => void>()
  const locks = {
    get: () => {
      reads.started += 1
      return Effect.onInterrupt(Effect.never, () => Effect.sync(() => reads.interrupted += 1))
    },
    sessionOf: () => ({ session: "" }),
    perform: ({ id }: Operation, _: unknown, reply: (reply: object) => void) => {
      started.push(id)
      replies.push(reply)
      return () => {}
    }
  } as unknown as Locks["Service"]
  const stream = new ClientStream({
    now: () => 0,
    encoding,
    caller: noCredentials,
    locks,
    budgetRead: (read) => read,
    waitMillisMax: 3_600_000,
    fork: Effect.runFork,
    observer: { responded: () => {}, undelivered },
    onItems: () => {}
  })
  return {
    started,
    reads,
    replies,
    undelivered,
    stream,
    operate: (operations: ReadonlyArray<Operation>): ReadonlyArray<Outcome> => {
      for (const operation of operations) stream.start(operation, session)
      return stream.takeItems()
    }
  }
}

const tagsOf = (outcomes: ReadonlyArray<Outcome>) =>
  outcomes.map((outcome) => outcome._tag === "Failed" ? [outcome.id, outcome.problem._tag] : [outcome._tag])

it.effect("a stream that closes interrupts its started reads, and never starts its queued reads", () =>
  Effect.gen(function*() {
    const { operate, reads, stream } = makeStream()
    operate(Array.from({ length: 3 * concurrentReadsMax }, (_, id) => ({ _tag: "Look", id, lock: "a" })))
    stream.close()
    yield* Effect.replicateEffect(Effect.yieldNow, 5)
    assert.deepStrictEqual(reads, { started: concurrentReadsMax, interrupted: concurrentReadsMax })
  }))

it.each([
  ["Granted", "open", 0],
  ["Granted", "closed", 1],
  ["OutcomeUnknown", "open", 1],
  ["Overloaded", "closed", 0]
])("the reply %s on a stream that is %s counts as %i undelivered grants", (_tag, state, count) => {
  const { operate, replies, stream, undelivered } = makeStream()
  operate([acquire(1, 1000)])
  if (state === "closed") stream.close()
  replies[0]!({ _tag })
  assert.lengthOf(undelivered.mock.calls, count)
})

describe("A stream at its limit of operations in flight", () => {
  it("a full stream rejects more waiting acquires, but accepts operations that can end a wait", () => {
    const { started, operate } = makeStream()
    const waiting = Array.from({ length: 131_072 }, (_, at) => acquire(at, 1000))
    assert.deepStrictEqual(operate(waiting), [])
    const outcomes = operate([acquire(200_001, 1000), acquire(200_002, 0), release(200_003), acquire(200_004, 1000)])
    assert.deepStrictEqual(tagsOf(outcomes), [[200_001, "Overloaded"], [200_004, "Overloaded"]])
    assert.include(JSON.stringify(outcomes), "too many operations in flight")
    assert.deepStrictEqual(started.slice(131_072), [200_002, 200_003])
  })

  it("a stream rejects every operation once twice the limit for waiting acquires is in flight", () => {
    const { operate } = makeStream()
    operate(Array.from({ length: 262_144 }, (_, at) => release(at)))
    assert.deepStrictEqual(tagsOf(operate([release(300_001)])), [[300_001, "Overloaded"]])
    const look = (id: number): Operation => ({ _tag: "Look", id, lock: "a" })
    assert.deepStrictEqual(tagsOf(operate([look(300_002)])), [[300_002, "Overloaded"]])
  })
})
