/** Tests how a node merges, sends and limits its records of other nodes' versions. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { recordsMax } from "../../../src/node/peers/MemberVersions.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { Hello } from "../../../src/transport/Transport.ts"
import { node, storeOf } from "../../raft/support/build.ts"
import { connect, makeReplica } from "../support/replica.ts"

const record = (name: string, boots: number, protocol: number) => ({
  storeId: storeOf(name),
  boots,
  protocol,
  memoryLimit: 0
})

const setUp = Effect.map(makeReplica(node({ log: [1] })), ({ replica: { memberVersions, peers }, takePosted }) => ({
  memberVersions,
  takePosted,
  protocolOf: (name: string, store = name) =>
    memberVersions.of({ nodeId: NodeId.make(name), storeId: storeOf(store) })?.protocol,
  handshake: (name: string, protocol: number, memoryLimit = 0) => {
    const hello = { storeId: storeOf(name), boots: 1, memoryLimit } as Hello
    connect(peers, name, hello, protocol)
    memberVersions.connected(NodeId.make(name), hello, protocol)
  }
}))

describe("MemberVersions", () => {
  it.effect("the record of the later start wins, in either order of arrival", () =>
    Effect.map(setUp, ({ memberVersions, protocolOf }) => {
      for (const one of [record("n2", 1, 6), record("n2", 2, 5), record("n2", 1, 6)]) memberVersions.received([one])
      assert.strictEqual(protocolOf("n2"), 5)
    }))

  it.effect("of two starts with the same count, the older protocol wins, in either order of arrival", () =>
    Effect.map(setUp, ({ memberVersions, protocolOf }) => {
      for (const protocol of [6, 5, 6]) memberVersions.received([record("n2", 1, protocol)])
      assert.strictEqual(protocolOf("n2"), 5)
    }))

  it.effect("the handshake of a live connection wins over a reported start with the same count", () =>
    Effect.map(setUp, ({ handshake, memberVersions, protocolOf }) => {
      handshake("n2", 6)
      memberVersions.received([record("n2", 1, 5)])
      assert.strictEqual(protocolOf("n2"), 6)
    }))

  it.effect("of two starts with the same count, the lower memory limit wins until the next handshake", () =>
    Effect.map(setUp, ({ handshake, memberVersions }) => {
      const limit = () => memberVersions.of({ nodeId: NodeId.make("n2"), storeId: storeOf("n2") })?.memoryLimit
      for (const memoryLimit of [0, 200, 100, 200, 0]) memberVersions.received([{ ...record("n2", 1, 6), memoryLimit }])
      assert.strictEqual(limit(), 100)
      handshake("n2", 6, 300)
      assert.strictEqual(limit(), 300)
    }))

  it.effect("a record does not apply to a node of the same name with another data directory", () =>
    Effect.map(setUp, ({ memberVersions, protocolOf }) => {
      memberVersions.received([record("n2", 1, 6)])
      assert.isUndefined(protocolOf("n2", "replacement"))
      assert.strictEqual(protocolOf("n2"), 6)
    }))

  it.effect("a handshake is reported to the other peers, and the new peer receives all records", () =>
    Effect.map(setUp, ({ handshake, takePosted }) => {
      handshake("n2", 6)
      handshake("n3", 5)
      handshake("n4", 6)
      assert.deepStrictEqual<unknown>(takePosted(), [
        ["n2", { _tag: "MemberVersions", versions: [record("n3", 1, 5)] }],
        ["n2", { _tag: "MemberVersions", versions: [record("n4", 1, 6)] }],
        ["n3", { _tag: "MemberVersions", versions: [record("n2", 1, 6)] }],
        ["n3", { _tag: "MemberVersions", versions: [record("n4", 1, 6)] }],
        ["n4", { _tag: "MemberVersions", versions: [record("n2", 1, 6), record("n3", 1, 5)] }]
      ])
    }))

  it.effect("beyond the limit, the oldest records are dropped, except those of members and connected peers", () =>
    Effect.map(setUp, ({ handshake, memberVersions, protocolOf }) => {
      memberVersions.received([record("n2", 1, 6)])
      handshake("joining", 6)
      for (let at = 0; at < recordsMax; at++) memberVersions.received([record(`former${at}`, 1, 6)])
      const names = ["n2", "joining", "former1", "former2"]
      assert.deepStrictEqual(names.map((name) => protocolOf(name)), [6, 6, undefined, 6])
    }))
})
