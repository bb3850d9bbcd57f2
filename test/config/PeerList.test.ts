/**
 * Tests the parsing and validation of the `peers` setting.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { environment } from "../../src/config/ConfigSource.ts"
import { NodeConfig } from "../../src/config/NodeConfig.ts"
import { formatAddress, parsePeers } from "../../src/config/PeerList.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import { errorsOf, loadNode1, type Variables } from "./reading.ts"

const errorsFor = (...peers: ReadonlyArray<string>) => Result.getOrThrow(Result.flip(parsePeers(peers)))

describe("The peers setting", () => {
  it("`peers` accepts host names and IPv4 or IPv6 addresses, each with a port", () => {
    const peers = Result.getOrThrow(parsePeers(["a@db-1.example.com:1", " b@10.0.0.1:65535", "c@[fe80::1%eth0]:9"]))
    assert.deepStrictEqual(
      [...peers.values()],
      [{ host: "db-1.example.com", port: 1 }, { host: "10.0.0.1", port: 65_535 }, { host: "fe80::1%eth0", port: 9 }]
    )
    assert.deepStrictEqual([...peers.keys()], ["a", "b", "c"].map((id) => NodeId.make(id)))
    assert.deepStrictEqual([...peers.values()].map(formatAddress), [
      "db-1.example.com:1",
      "10.0.0.1:65535",
      "[fe80::1%eth0]:9"
    ])
  })

  it.each([
    "a",
    "a@h",
    "h:1",
    "@h:1",
    "a@:1",
    "a@h:0",
    "a@h:65536",
    "a@h:1x",
    "a@::1:1",
    "a b@h:1",
    "a@h@h:1",
    "http://a@h:1",
    "-a@h:1"
  ])("`peers` rejects %s", (peer) => {
    assert.deepStrictEqual(errorsFor(peer), [`${JSON.stringify(peer)} is not node@host:port`])
  })

  it("`peers` rejects duplicate names and addresses", () => {
    assert.deepStrictEqual(errorsFor("a@h:1", "a@h:2", "b@h:1"), ["a is listed twice", "h:1 is listed twice"])
  })

  it("`peers` rejects more than nine nodes", () => {
    const peers = (count: number) => Array.from({ length: count }, (_, i) => `n${i}@h:${i + 1}`)
    assert.isTrue(Result.isSuccess(parsePeers(peers(9))))
    assert.deepStrictEqual(errorsFor(...peers(10)), ["10 nodes exceed the maximum of 9"])
  })

  it.effect("`peers` must include the node itself", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* errorsOf({ HOLDFAST_PEERS: "b@h:1" }), [
        `peers is "b@h:1" (from HOLDFAST_PEERS), but must include this node, node1`
      ])
      const { config } = yield* loadNode1({ HOLDFAST_PEERS: "node1@h:1" })
      assert.strictEqual(config.peers.size, 1)
    }))
})

describe("The peers setting of a joining node", () => {
  const join = (peers: string, variables: Variables = {}) => {
    const all = { HOLDFAST_NODE_ID: "d", HOLDFAST_PEERS: peers, ...variables }
    return NodeConfig.load([environment(all)], true)
  }
  const errorText = (peers: string, variables?: Variables) =>
    Effect.map(Effect.flip(join(peers, variables)), ({ errors }) => errors.join())

  it.effect("a joining node may omit itself from `peers`, and then advertises its listen address", () =>
    Effect.gen(function*() {
      const { config, warnings } = yield* join("a@h:1,b@h:2,c@h:3", { HOLDFAST_RAFT_PORT: "4" })
      assert.isTrue(config.joins)
      assert.deepStrictEqual(config.peers.get(NodeId.make("d")), { host: "127.0.0.1", port: 4 })
      assert.strictEqual(config.raftPort, 4)
      assert.deepStrictEqual(warnings, [])
      const named = yield* join("a@h:1,d@h:4")
      assert.deepStrictEqual([named.config.peers.size, named.config.raftPort], [2, 4])
    }))

  it.effect("a joining node needs another node in `peers` and an unambiguous address of its own", () =>
    Effect.gen(function*() {
      assert.include(yield* errorText("d@h:4"), "must list a member of the cluster to join")
      assert.include(yield* errorText("a@h:1"), "must include this node, d, unless raftPort is set")
      const wildcard = { HOLDFAST_HOST: "0.0.0.0", HOLDFAST_RAFT_PORT: "4" }
      assert.include(
        yield* errorText("a@h:1", wildcard),
        "must include this node, d, because peers cannot reach it at 0.0.0.0"
      )
    }))

  it.effect("a node that lists itself can take part in a bootstrap unless it is started with --join", () =>
    Effect.gen(function*() {
      const { config } = yield* loadNode1()
      assert.isFalse(config.joins)
    }))
})
