/**
 * Socket → Stream → Schema → inbox, for peers: a message that its Schema rejects never reaches the inbox. Each invalid
 * frame here has a correct length, checksum and byte layout, so only the Schema can reject it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Queue } from "effect"
import { encodeFrame, Frame, frameHeaderBytes } from "../../src/transport/Frame.ts"
import * as Bodies from "../../src/transport/FrameBodies.ts"
import type { PeerMessage } from "../../src/transport/PeerMessage.ts"
import { endOfLink, expectUndisturbed, link, makeFixture } from "./Fixture.ts"
import { numbered } from "./Node.ts"

const unsafe = Number.MAX_SAFE_INTEGER + 1

const raft = (message: object): PeerMessage => ({ _tag: "Raft", message: message as never })

const append = { _tag: "AppendEntries", term: 1, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, round: 0 }
const entry = { index: 1, term: 1, time: 0, payload: { _tag: "Noop" } }

const invalid: ReadonlyArray<readonly [string, PeerMessage]> = [
  ["an Appended with an unsafe index", raft({ _tag: "Appended", term: 1, matchIndex: unsafe, round: 0 })],
  ["a heartbeat with an unsafe term", raft({ ...append, term: unsafe, entries: [] })],
  ["an entry with an unsafe time", raft({ ...append, entries: [{ ...entry, time: unsafe }] })],
  ["a forwarded command with an unsafe term", {
    _tag: "Propose",
    request: "r",
    command: new Uint8Array(1),
    term: unsafe as never
  }],
  ["a probe with an unsafe time", { _tag: "Probe", sentAt: unsafe }],
  [
    "an entry whose implied index is unsafe",
    raft({ ...append, prevLogIndex: unsafe - 1, entries: [{ ...entry, index: unsafe }] })
  ]
]

describe("a peer message that its Schema rejects", () => {
  it.effect.each(invalid)(
    "an invalid message closes the link and never reaches the inbox: %s",
    ([, message]) =>
      Effect.gen(function*() {
        const fixture = yield* makeFixture
        const { outbound } = yield* link(fixture)
        const frames = [numbered(1), message, numbered(2)].map((one) =>
          encodeFrame(Frame.Messages({ messages: [one] }))
        )
        assert.deepStrictEqual(Bodies.messages.decode(frames[1]!.subarray(frameHeaderBytes)), [message])
        outbound.write(Buffer.concat(frames))
        assert.strictEqual(yield* endOfLink(outbound), "closed")
        const inbox = yield* Queue.clear(fixture.node.events)
        assert.deepStrictEqual(inbox.map((event) => event._tag === "Received" ? event.messages : event._tag), [
          [numbered(1)],
          "Disconnected"
        ])
        assert.deepStrictEqual(fixture.logs.warnings(), ["Closed a connection: malformed frame"])
        yield* expectUndisturbed(fixture)
      })
  )
})
