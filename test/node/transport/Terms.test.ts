/**
 * Which nodes encrypt their traffic with which others: with and without a cluster key, with and without data, of this
 * release and of release 0.1.0.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { newKey } from "../../../src/cli/NewKey.ts"
import { Connection } from "../../../src/node/transport/Connection.ts"
import { Frame } from "../../../src/node/transport/Frame.ts"
import { asAcceptor, asDialer } from "../../../src/node/transport/Handshake.ts"
import { ourVersions } from "../../../src/node/transport/Protocol.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { memoryGround, until } from "./MemoryGround.ts"
import { helloOf } from "./Node.ts"
import { answer, dial } from "./Puppet.ts"
import { n1, n2 } from "./Stage.ts"

const [present, before, foreign] = [newKey([]), newKey([]), newKey([])]

const party = (id: NodeId, keys: ReadonlyArray<typeof present>, hasEntries: boolean, versions = ourVersions) => ({
  hello: Effect.succeed({ ...helloOf(id, "store"), hasEntries }),
  needsKey: () => false,
  admit: () => Effect.succeed(null),
  keys: Effect.succeed(keys),
  versions
})

type Party = ReturnType<typeof party>

const closed = (one: Party): Party => ({ ...one, needsKey: () => true })

/** How a link between the two speaks, or why each says that there is none. */
const meet = (dialer: Party, acceptor: Party) =>
  Effect.gen(function*() {
    const { network } = yield* memoryGround
    const arriving = yield* answer(network.medium(n2), n1)
    yield* answer(network.medium(n1), n2)
    const saying = Effect.gen(function*() {
      const connection = yield* Connection.open(dial(network.medium(n1), n2))
      yield* asDialer(connection, dialer, n2)
      connection.send(Frame.Ready())
      return connection.isEncrypted
    })
    const hearing = Effect.gen(function*() {
      const connection = yield* arriving
      yield* asAcceptor(connection, acceptor)
      return connection.isEncrypted
    })
    const ends = yield* until(Effect.all([Effect.result(saying), Effect.result(hearing)], { concurrency: 2 }))
    return ends.map(Result.match({
      onSuccess: (isEncrypted) => isEncrypted ? "encrypted" : "plain",
      onFailure: (why) => why._tag === "HandshakeRejected" ? `${why.by}: ${why.refusal.message}` : why.message
    }))
  })

const old = { oldest: 2, newest: 2 }
const start = (id: string) => `the cluster requires the cluster key: start ${id} with --cluster-key-file`
const other = "the peer has a different cluster key: give both nodes the same key file"
const upgrade = "this node requires the cluster key, which the peer's release does not support: upgrade the peer first"
const range = "no common protocol version: the peer supports versions 3 to 4, this node version 2"

const cases: Readonly<Record<string, readonly [Party, Party, string, string]>> = {
  "both with the key": [party(n1, [present], true), party(n2, [present], true), "encrypted", "encrypted"],
  "both new, with the key": [party(n1, [present], false), party(n2, [present], false), "encrypted", "encrypted"],
  "one that has the next key already": [
    party(n1, [present, before], true),
    party(n2, [before], false),
    "encrypted",
    "encrypted"
  ],
  "neither with a key": [party(n1, [], false), party(n2, [], false), "plain", "plain"],
  "one with the key and data, and one without": [party(n1, [present], true), party(n2, [], true), "plain", "plain"],
  "one with the key and data, and release 0.1.0": [
    party(n1, [present], true),
    party(n2, [], true, old),
    "plain",
    "plain"
  ],
  "a new one with the key that dials one without": [
    party(n1, [present], false),
    party(n2, [], true),
    `us: ${start("n2")}`,
    `peer: ${start("n2")}`
  ],
  "one without that dials a new one with the key": [
    party(n1, [], true),
    party(n2, [present], false),
    `peer: ${start("n1")}`,
    `us: ${start("the peer")}`
  ],
  "a new one with the key, and release 0.1.0": [
    party(n1, [present], false),
    party(n2, [], true, old),
    `peer: ${upgrade}`,
    `us: ${range}`
  ],
  "two of a closed cluster": [
    closed(party(n1, [present], true)),
    closed(party(n2, [present], true)),
    "encrypted",
    "encrypted"
  ],
  "one without that dials a closed cluster": [
    party(n1, [], true),
    closed(party(n2, [present], true)),
    `peer: ${start("n1")}`,
    `us: ${start("the peer")}`
  ],
  "a closed cluster that dials one without": [
    closed(party(n1, [present], true)),
    party(n2, [], true),
    `us: ${start("n2")}`,
    `peer: ${start("n2")}`
  ],
  "one of a closed cluster that has lost its key": [
    closed(party(n1, [], true)),
    party(n2, [present], true),
    `peer: ${start("n1")}`,
    `us: ${start("the peer")}`
  ],
  "a closed cluster, and release 0.1.0": [
    closed(party(n1, [present], true)),
    party(n2, [], true, old),
    `peer: ${upgrade}`,
    `us: ${range}`
  ],
  "two with different keys": [party(n1, [present], true), party(n2, [foreign], true), `peer: ${other}`, `us: ${other}`]
}

describe("Two nodes", () => {
  it.effect.each(Object.entries(cases))("%s", ([, [dialer, acceptor, said, heard]]) =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* meet(dialer, acceptor), [said, heard])
    }))
})
