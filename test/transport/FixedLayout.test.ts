/**
 * The fixed layout for frequent messages. It preserves every message that it accepts, and leaves all others to
 * `SchemaBinary`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Result, Schema, Struct } from "effect"
import { LogIndex, Term } from "../../src/raft/Entry.ts"
import { RaftMessage } from "../../src/raft/RaftMessage.ts"
import * as FixedLayout from "../../src/transport/FixedLayout.ts"
import { decodeFrame, encodeFrame, Frame } from "../../src/transport/Frame.ts"
import { messages as codec } from "../../src/transport/FrameBodies.ts"
import { PeerMessage } from "../../src/transport/PeerMessage.ts"

const bytesOf = (messages: ReadonlyArray<PeerMessage>): Uint8Array => Uint8Array.from(codec.encode(messages))

/** Makes a message fit the layout: consecutive entries, and no membership change. */
const replicated = (message: RaftMessage): PeerMessage => {
  if (message._tag !== "AppendEntries") return { _tag: "Raft", message }
  const prevLogIndex = LogIndex.make(Math.min(message.prevLogIndex, Number.MAX_SAFE_INTEGER - message.entries.length))
  const entries = message.entries
    .filter(({ payload }) => payload._tag !== "Config")
    .map((entry, at) => ({ ...entry, index: LogIndex.make(prevLogIndex + 1 + at) }))
  return { _tag: "Raft", message: { ...message, prevLogIndex, entries } }
}

const Replicated = Schema.Union([RaftMessage.cases.AppendEntries, RaftMessage.cases.Appended])

describe("a message in the fixed layout", () => {
  it.prop("a replication message survives a round trip", { all: Schema.Array(Replicated) }, ({ all }) => {
    const messages = all.map(replicated)
    assert.isNotNull(FixedLayout.sizeOf(messages))
    assert.deepStrictEqual(codec.decode(bytesOf(messages)), messages)
  })

  it.prop("a truncated or overlong replication message is rejected", { message: Replicated }, ({ message }) => {
    const bytes = bytesOf([replicated(message)])
    for (let length = 2; length < bytes.length; length++) assert.throws(() => codec.decode(bytes.subarray(0, length)))
    assert.throws(() => codec.decode(Uint8Array.from([...bytes, 3])))
  })

  it("the frame Schema rejects a replication message with an unsafe integer", () => {
    const roundTrip = (matchIndex: number) => {
      const message = { _tag: "Appended", term: 1, matchIndex, round: 0 } as never
      const bytes = encodeFrame({ _tag: "Messages", messages: [{ _tag: "Raft", message }] })
      return decodeFrame(bytes)
    }
    assert.isTrue(Result.isSuccess(roundTrip(Number.MAX_SAFE_INTEGER)))
    assert.isTrue(Result.isFailure(roundTrip(Number.MAX_SAFE_INTEGER + 1)))
  })
})

describe("a forwarded command, a response or a probe", () => {
  const body = Uint8Array.of(1, 2, 3)
  const propose = {
    _tag: "Propose",
    request: "\u{feff}é/\u{1f512}/1",
    command: body,
    term: Term.make(2 ** 40)
  } as const
  const messages: ReadonlyArray<PeerMessage> = [
    propose,
    { ...propose, request: "", isPrompt: true },
    { _tag: "Answer", request: "n1/3f9a/17", answer: body },
    { _tag: "Probe", sentAt: 2 ** 33 },
    { _tag: "ProbeResponse", sentAt: 1, term: Term.make(2), commitIndex: LogIndex.make(3) }
  ]

  it("the messages survive a round trip in one frame", () => {
    const frame = Frame.Messages({ messages })
    assert.deepStrictEqual(decodeFrame(encodeFrame(frame)), Result.succeed(frame))
  })

  it.each(messages)("$_tag has the fixed layout", (message) => {
    assert.strictEqual(codec.encode([message])[0], 1)
  })

  it.each(messages)("a truncated $_tag is rejected", (message) => {
    const bytes = codec.encode([message])
    for (let length = 2; length < bytes.length; length++) assert.throws(() => codec.decode(bytes.subarray(0, length)))
  })

  it.each<readonly [string, PeerMessage]>([
    ["a traced command", { ...propose, traceparent: "00-1-2-01" }],
    ["a command without a term", Struct.omit(propose, ["term"])],
    ["a probe with a negative time", { _tag: "Probe", sentAt: -1 }]
  ])("encoding falls back to SchemaBinary for %s", (_, message) => {
    assert.strictEqual(codec.encode([message])[0], 0)
    assert.deepStrictEqual(codec.decode(codec.encode([message])), [message])
  })
})

describe("a list that the fixed layout cannot represent", () => {
  const entry = { index: 5, term: 1, time: 0, payload: { _tag: "Noop" } }
  const append = (entries: ReadonlyArray<object>): PeerMessage => ({
    _tag: "Raft",
    message: {
      _tag: "AppendEntries",
      term: 1,
      prevLogIndex: 4,
      prevLogTerm: 1,
      entries,
      leaderCommit: 0,
      round: 0
    } as never
  })
  const config = { _tag: "Config", membership: { clusterId: "c", members: [] } }

  it.each<readonly [string, PeerMessage]>([
    ["an entry with a gap before it", append([{ ...entry, index: 6 }])],
    ["a membership", append([{ ...entry, payload: config }])],
    ["another message", PeerMessage.cases.Refuse.make({ request: "r", reason: "overloaded" })]
  ])("encoding falls back to SchemaBinary for a list that contains %s", (_, message) => {
    const messages = [append([entry]), message]
    assert.isNull(FixedLayout.sizeOf(messages))
    assert.deepStrictEqual(codec.decode(bytesOf(messages)), messages)
  })
})
