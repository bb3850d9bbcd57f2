/** Tests the encoding of log entries. `test/compatibility/golden/` covers the entries of earlier releases. */
import { assert, describe, it } from "@effect/vitest"
import { currentRelease, oldestSupportedRelease } from "../../../src/data/Releases.ts"
import { plain } from "../../../src/lock/AcquireParams.ts"
import { FencingToken, LockName, RequestId, SessionHash } from "../../../src/lock/Identifiers.ts"
import type { Acquire, LockCommand } from "../../../src/lock/LockCommand.ts"
import * as Codec from "../../../src/node/codec/Codec.ts"

const [one, two] = [SessionHash.make("1".repeat(43)), SessionHash.make("2".repeat(43))]
const requestOf = (count: number | string) => RequestId.make(`node1/3f9a/${count}`)

const bare: Acquire = {
  _tag: "Acquire",
  request: requestOf(1),
  lock: LockName.make("a/é/\u{1f512}"),
  session: one,
  owner: "",
  params: plain,
  waitMs: 30_000
}

const present = [
  { params: { ...plain, mode: "shared" } },
  { params: { ...plain, maxHoldMs: 86_400_000 } },
  { params: { ...plain, value: "" } },
  { params: { mode: "shared", permits: 1, lockDelayMs: 1, maxHoldMs: 1, value: "é" } },
  { seq: Number.MAX_SAFE_INTEGER },
  { seqDone: 0 },
  { implicitSession: { ttlMs: 15_000, label: "worker" } }
] as const satisfies ReadonlyArray<Partial<Acquire>>

const release = { _tag: "Release", request: requestOf(2), lock: bare.lock, session: two } as const
const token = FencingToken.make(2 ** 40)

const commands: ReadonlyArray<LockCommand> = [
  { _tag: "RenewSession", request: requestOf(0), session: one },
  bare,
  ...present.flatMap((a) => present.map((b): LockCommand => ({ ...bare, session: two, ...a, ...b }))),
  { ...release, token },
  { ...release, token, owner: "", seq: 1, seqDone: 0 },
  { ...release, token, owner: "worker" },
  { _tag: "OpenSession", request: requestOf(4), session: one, ttlMs: 15_000, label: "é" },
  { _tag: "EndSession", request: requestOf(5), session: one },
  { _tag: "Abandon", request: requestOf(6), lock: bare.lock, session: one, owner: "", attempt: requestOf(1) },
  { _tag: "Tick" }
]

const free = { _tag: "Free", request: requestOf(7), lock: bare.lock, withinMs: 86_400_000, by: "ops" } as const

const note = { wallMillis: 1_700_000_000_123, historyMax: 10_000 }

const roundTrip = (batch: Parameters<typeof Codec.batch.encode>[0]) => Codec.batch.decode(Codec.batch.encode(batch))

const supported = oldestSupportedRelease.entries.at(-1)

describe("The log entry codec", () => {
  it("a batch of commands survives an encode/decode round trip", () => {
    assert.deepStrictEqual(roundTrip({ commands, note }), { commands, note })
    assert.deepStrictEqual(roundTrip({ commands: [], note }), { commands: [], note })
  })

  it("request IDs survive a round trip, whether or not they end in a sequence number", () => {
    const names = [
      "",
      "a",
      "/",
      "a/",
      "a/b",
      "a/01",
      "a/1e3",
      "a/-1",
      "a/1.5",
      "a/ 1",
      "a/0",
      `a/${2 ** 53 - 1}`,
      "a/b/7"
    ]
    const renewals = names.map((name): LockCommand => ({
      _tag: "RenewSession",
      request: RequestId.make(name),
      session: one
    }))
    assert.deepStrictEqual(roundTrip({ commands: renewals, note }).commands, renewals)
  })

  it("an entry stores a repeated session hash and request ID prefix only once", () => {
    const of = (count: number) =>
      Array.from(
        { length: count },
        (_, at): LockCommand => ({ ...bare, request: requestOf(at), lock: LockName.make("a") })
      )
    const lengthOf = (count: number) => Codec.batch.encode({ commands: of(count), note }).length
    assert.isAtMost(lengthOf(1), 85)
    assert.isAtMost(lengthOf(101) - lengthOf(1), 1400)
  })

  it("an entry has the format of the oldest supported release, whichever of its features it uses", () => {
    const newerCommands = [
      { ...bare, params: { ...plain, permits: 9, take: 2, resize: true, takeBackMs: 0 } },
      { ...bare, params: { ...plain, holding: [{ name: "b", token: 2 ** 40 }] } },
      { _tag: "Free", request: requestOf(7), lock: bare.lock, withinMs: 0, by: "ops" },
      { ...free, token, reason: "é", wholeSession: true }
    ] satisfies ReadonlyArray<LockCommand>
    assert.strictEqual(Codec.batch.encode({ commands, note })[0], supported)
    for (const one of newerCommands) {
      const bytes = Codec.batch.encode({ commands: [bare, one], note })
      assert.strictEqual(bytes[0], supported)
      assert.deepStrictEqual(Codec.batch.decode(bytes).commands, [bare, one])
    }
  })

  it("renewals with ttlMs or leaves survive a round trip, with or without access table commands", () => {
    const renewal = { _tag: "RenewSession", request: requestOf(7), session: one } as const
    const access = [{ _tag: "Revoke", request: "a", by: "operator", from: "", account: "ann", key: null }] as const
    const shorter: LockCommand = { ...renewal, ttlMs: 1_500 }
    const last: LockCommand = { ...renewal, leaves: true }
    const batches: ReadonlyArray<Codec.Batch> = [
      { commands: [free, shorter], note },
      { commands: [last], note },
      { commands: [shorter], access, note }
    ]
    const bytes = batches.map((batch) => Codec.batch.encode({ ...batch, note }))
    assert.deepStrictEqual(bytes.map(Codec.hasAccess), [false, false, true])
    assert.deepStrictEqual(bytes.map(Codec.batch.decode), batches)
  })

  it("decoding rejects an entry that is truncated, has trailing bytes or uses a newer format", () => {
    const bytes = Codec.batch.encode({ commands, note })
    for (let length = 0; length < bytes.length; length++) {
      assert.throws(() => Codec.batch.decode(bytes.subarray(0, length)))
    }
    assert.throws(() => Codec.batch.decode(bytes.subarray(0, -1)), /^truncated record$/)
    assert.throws(() => Codec.batch.decode(Uint8Array.of(...bytes, 0)), /unexpected bytes after its commands/)
    const unknown = currentRelease.entries.at(-1)! + 1
    assert.throws(() => Codec.batch.decode(Uint8Array.of(unknown, 0)), `format ${unknown} is not supported`)
    assert.throws(() => Codec.batch.decode(Uint8Array.of(3, 0, 0, 1, 3, 9)), /does not contain/)
  })
})
