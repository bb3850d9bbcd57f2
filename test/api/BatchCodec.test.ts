/**
 * The batch codec: batches and outcomes survive a round trip with any content, and all other bytes are rejected.
 */
import { assert, describe, it } from "@effect/vitest"
import { Redacted } from "effect"
import { SessionId } from "../../src/api/FieldSchemas.ts"
import { AlreadyDone, LockHeld, NoLeader } from "../../src/api/Problems.ts"
import * as BatchCodec from "../../src/api/rpc/BatchCodec.ts"
import type { Acquire, Group, Outcome } from "../../src/api/rpc/StreamProtocol.ts"

const session = SessionId.make(Redacted.make("s".repeat(22)))

const bare: Acquire = { _tag: "Acquire", id: 1, seq: 2, lock: "a/é/\u{1f512}", owner: "", waitMs: 0 }

const present = [
  { mode: "exclusive" },
  { mode: "shared" },
  { permits: 10_000 },
  { lockDelayMs: 60_000 },
  { maxHoldMs: 86_400_000 },
  { value: "" },
  { runKey: "2026-03-14" },
  { value: "x".repeat(4096) },
  { traceparent: `00-${"a".repeat(32)}-${"b".repeat(16)}-01` }
] as const satisfies ReadonlyArray<Partial<Acquire>>

/** Each optional field, alone and paired with each other one. */
const acquires = present.flatMap((one) => present.map((other): Acquire => ({ ...bare, ...one, ...other })))

const groups: ReadonlyArray<Group> = [
  { session, seqDone: Number.MAX_SAFE_INTEGER, operations: [bare, ...acquires] },
  { session, operations: [{ _tag: "Release", id: 3, seq: 0, lock: "b", owner: "w/1", token: 2 ** 40 }] },
  { session, operations: [{ _tag: "Release", id: 3, seq: 1, lock: "b", owner: "", token: 1, complete: true }] },
  { session, seqDone: 0, operations: [{ _tag: "RenewSession", id: 4 }, { _tag: "EndSession", id: 5 }] },
  {
    session,
    operations: [{ _tag: "RenewSession", id: 4, ttlMs: 3_000 }, { _tag: "RenewSession", id: 5, leaves: true }]
  },
  {
    operations: [
      { _tag: "Ping", id: 6 },
      { _tag: "OpenSession", id: 7, ttlMs: 15_000, label: "worker" },
      { _tag: "Look", id: 8, lock: "c" },
      { _tag: "Check", id: 9, lock: "c", token: 1 }
    ]
  },
  { operations: [] }
]

const holder = { label: "w", owner: "", mode: "exclusive", token: 7, heldMs: 1, expiresInMs: 2 } as const

const outcomes: ReadonlyArray<Outcome> = [
  { _tag: "Granted", id: 1, token: 2 ** 40, expiresInMs: 0 },
  { _tag: "Granted", id: 2, token: 1, expiresInMs: 14_999, holdEndsInMs: 0 },
  { _tag: "Released", id: 300 },
  { _tag: "Released", id: 301, completed: false },
  { _tag: "Failed", id: 302, problem: new AlreadyDone({ runKey: "k", token: 1, label: "w", completedAtMs: 2 ** 41 }) },
  { _tag: "SessionRenewed", id: 70_000 },
  { _tag: "SessionRenewed", id: 70_001, ttlMs: 3_000 },
  { _tag: "Pong", id: Number.MAX_SAFE_INTEGER },
  { _tag: "Pong", id: 5, queued: 300 },
  { _tag: "SessionEnded", id: 6 },
  { _tag: "SessionOpened", id: 7, session },
  { _tag: "Checked", id: 8, valid: false },
  { _tag: "Failed", id: 9, problem: new LockHeld({ holders: [holder], queueLength: 1, lockDelayLeftMs: 0 }) },
  { _tag: "Failed", id: 10, problem: new NoLeader({}) },
  { _tag: "Leader", address: null },
  { _tag: "Leader", address: null, backlogReports: true },
  { _tag: "Leader", address: "127.0.0.1:7081" }
]

/** Unwraps session IDs, because `Redacted` values are compared by identity. */
const open = (all: ReadonlyArray<Group | Outcome>) =>
  all.map((one) => "session" in one && one.session ? { ...one, session: Redacted.value(one.session) } : one)

describe("The batch codec", () => {
  it("the batch codec decodes what it encoded", () => {
    assert.deepStrictEqual(open(BatchCodec.batch.decode(BatchCodec.batch.encode(groups))), open(groups))
    assert.deepStrictEqual(open(BatchCodec.outcomes.decode(BatchCodec.outcomes.encode(outcomes))), open(outcomes))
    assert.deepStrictEqual(BatchCodec.batch.decode(BatchCodec.batch.encode([])), [])
  })

  it("the batch codec preserves negative numbers, so that the node can report the invalid field", () => {
    const invalid: Group = { operations: [{ ...bare, waitMs: -1 }, { ...bare, permits: -3 }] }
    assert.deepStrictEqual(BatchCodec.batch.decode(BatchCodec.batch.encode([invalid])), [invalid])
  })

  it("the batch codec encodes an acquire in under 40 bytes and a grant in under 16", () => {
    assert.isBelow(
      BatchCodec.batch.encode([{ session, seqDone: 9, operations: [{ ...bare, lock: "lock" }] }]).length,
      40
    )
    assert.isBelow(BatchCodec.outcomes.encode(outcomes.slice(0, 1)).length, 16)
  })

  const short: ReadonlyArray<Group> = [{ session, operations: acquires.slice(0, 6) }, ...groups.slice(1)]
  it.each([["a batch", BatchCodec.batch, short], ["outcomes", BatchCodec.outcomes, outcomes]] as const)(
    "the batch codec rejects %s if truncated or followed by extra bytes",
    (_, codec, value) => {
      const bytes = codec.encode(value as never).slice()
      for (let length = 0; length < bytes.length; length++) assert.throws(() => codec.decode(bytes.subarray(0, length)))
      assert.throws(() => codec.decode(Uint8Array.of(...bytes, 0)), /trailing bytes/)
    }
  )

  it("the batch codec rejects an unknown kind and a negative ID", () => {
    assert.throws(() => BatchCodec.batch.decode(Uint8Array.of(1, 0, 1, 99)), /unknown operation/)
    assert.throws(() => BatchCodec.outcomes.decode(Uint8Array.of(1, 99)), /unknown outcome/)
    assert.throws(() => BatchCodec.batch.decode(Uint8Array.of(1, 0, 1, 4, 0xff, 0xbf, 0xf0, 0, 0, 0, 0, 0, 0)), /count/)
  })
})

it("a run key and a completion start with a kind byte that the nodes of 0.9.0 reject", () => {
  const knownKindMax = 4
  const completion = { _tag: "Release", id: 1, seq: 1, lock: "a", owner: "", token: 1, complete: true } as const
  for (const operation of [completion, ...acquires.map((acquire) => ({ ...acquire, runKey: "k" }))]) {
    // The group count, the group's flags and the operation count precede the kind.
    assert.isAbove(BatchCodec.batch.encode([{ operations: [operation] }])[3]!, knownKindMax)
  }
})
