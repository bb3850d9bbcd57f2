/**
 * Negotiation of encryption between two nodes: with and without a cluster key, with and without data, and on this
 * release and the first one.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { LogIndex } from "../../src/raft/Entry.ts"
import type { NodeId } from "../../src/raft/Membership.ts"
import { Connection } from "../../src/transport/Connection.ts"
import { Frame } from "../../src/transport/Frame.ts"
import { asAcceptor, asDialer } from "../../src/transport/Handshake.ts"
import { ourVersions } from "../../src/transport/ProtocolVersions.ts"
import { dial, listenFor } from "./FakePeer.ts"
import { n1, n2 } from "./Fixture.ts"
import { memoryHarness, until } from "./MemoryHarness.ts"
import { helloOf } from "./Node.ts"

const [current, before, foreign] = [newKey([]), newKey([]), newKey([])]

const localNode = (id: NodeId, keys: ReadonlyArray<typeof current>, hasEntries: boolean, versions = ourVersions) => ({
  hello: Effect.succeed({ ...helloOf(id, "store"), hasEntries, lastIndex: LogIndex.make(Number(hasEntries)) }),
  needsKey: () => false,
  admit: () => Effect.succeed(null),
  keys: Effect.succeed(keys),
  versions
})

type LocalNode = ReturnType<typeof localNode>

const requiringKey = (one: LocalNode): LocalNode => ({ ...one, needsKey: () => true })

/** Runs a handshake. Returns for each side whether it is encrypted, or why it was rejected. */
const negotiate = (dialer: LocalNode, acceptor: LocalNode) =>
  Effect.gen(function*() {
    const { network } = yield* memoryHarness
    const arriving = yield* listenFor(network.medium(n2), n1)
    yield* Effect.asVoid(listenFor(network.medium(n1), n2))
    const dialing = Effect.gen(function*() {
      const connection = yield* Connection.open(dial(network.medium(n1), n2))
      yield* asDialer(connection, dialer, n2)
      connection.send(Frame.Ready())
      return connection.isEncrypted
    })
    const accepting = Effect.gen(function*() {
      const connection = yield* arriving
      yield* asAcceptor(connection, acceptor)
      return connection.isEncrypted
    })
    const ends = yield* until(Effect.all([Effect.result(dialing), Effect.result(accepting)], { concurrency: 2 }))
    return ends.map(Result.match({
      onSuccess: (isEncrypted) => isEncrypted ? "encrypted" : "plain",
      onFailure: (why) => why._tag === "HandshakeRejected" ? `${why.by}: ${why.refusal.message}` : why.message
    }))
  })

const old = { oldest: 2, newest: 7 }
const start = (id: string) => `the cluster requires the cluster key: start ${id} with --cluster-key-file`
const other = "the peer has a different cluster key: give both nodes the same key file"
const upgradePeer = "no common protocol version: the peer supports versions 2 to 7, this node versions 8 to 9. " +
  "Upgrade the peer, which is older than 0.9.0, the oldest supported release"
const upgradeSelf = "no common protocol version: the peer supports versions 8 to 9, this node versions 2 to 7. " +
  "Upgrade this node, whose release the peer no longer supports"

const cases: Readonly<Record<string, readonly [LocalNode, LocalNode, string, string]>> = {
  "two nodes with the key": [localNode(n1, [current], true), localNode(n2, [current], true), "encrypted", "encrypted"],
  "two empty nodes with the key": [
    localNode(n1, [current], false),
    localNode(n2, [current], false),
    "encrypted",
    "encrypted"
  ],
  "a dialer that already has the next key": [
    localNode(n1, [current, before], true),
    localNode(n2, [before], false),
    "encrypted",
    "encrypted"
  ],
  "two nodes without a key": [localNode(n1, [], false), localNode(n2, [], false), "plain", "plain"],
  "a node with the key and data, and one without the key": [
    localNode(n1, [current], true),
    localNode(n2, [], true),
    "plain",
    "plain"
  ],
  "an empty node with the key that dials one without": [
    localNode(n1, [current], false),
    localNode(n2, [], true),
    `us: ${start("n2")}`,
    `peer: ${start("n2")}`
  ],
  "a node without the key that dials an empty one with it": [
    localNode(n1, [], true),
    localNode(n2, [current], false),
    `peer: ${start("n1")}`,
    `us: ${start("the peer")}`
  ],
  "two nodes that require the key": [
    requiringKey(localNode(n1, [current], true)),
    requiringKey(localNode(n2, [current], true)),
    "encrypted",
    "encrypted"
  ],
  "a node without the key that dials one that requires it": [
    localNode(n1, [], true),
    requiringKey(localNode(n2, [current], true)),
    `peer: ${start("n1")}`,
    `us: ${start("the peer")}`
  ],
  "a node that requires the key and dials one without": [
    requiringKey(localNode(n1, [current], true)),
    localNode(n2, [], true),
    `us: ${start("n2")}`,
    `peer: ${start("n2")}`
  ],
  "a node that requires the key but has lost it": [
    requiringKey(localNode(n1, [], true)),
    localNode(n2, [current], true),
    `peer: ${start("n1")}`,
    `us: ${start("the peer")}`
  ],
  "a node and an unsupported release": [
    localNode(n1, [], true),
    localNode(n2, [], true, old),
    `peer: ${upgradePeer}`,
    `us: ${upgradeSelf}`
  ],
  "two nodes with different keys": [
    localNode(n1, [current], true),
    localNode(n2, [foreign], true),
    `peer: ${other}`,
    `us: ${other}`
  ]
}

describe("encryption negotiation", () => {
  it.effect.each(Object.entries(cases))(
    "encryption negotiation gives each side the expected result for %s",
    ([, [dialer, acceptor, dialerResult, acceptorResult]]) =>
      Effect.gen(function*() {
        assert.deepStrictEqual(yield* negotiate(dialer, acceptor), [dialerResult, acceptorResult])
      })
  )
})
