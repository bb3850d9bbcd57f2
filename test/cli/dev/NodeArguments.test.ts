/**
 * The nodes that `holdfast dev` would start, and their arguments.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { plan, portsOf } from "../../../src/cli/dev/NodeArguments.ts"
import { NodeId } from "../../../src/raft/Membership.ts"

const defaults = { nodes: 3, httpPort: 8081, raftPort: 9081, rpcPort: 7081, dataDir: ".holdfast" }

describe("The plan of a local cluster", () => {
  it.effect.each([1, 3, 5, 7])("the plan for %d nodes assigns consecutive ports", (nodes) =>
    Effect.gen(function*() {
      const planned = yield* plan({ ...defaults, nodes }, {})
      assert.lengthOf(planned, nodes)
      for (const [position, { config }] of planned.entries()) {
        assert.strictEqual(config.nodeId, NodeId.make(`node${position + 1}`))
        assert.strictEqual(config.dataDir, `.holdfast/node${position + 1}`)
        assert.deepStrictEqual(
          [config.httpPort, config.raftPort, config.rpcPort],
          [8081 + position, 9081 + position, 7081 + position]
        )
        assert.deepStrictEqual([...config.peers.keys()], planned.map(({ config: { nodeId } }) => nodeId))
        assert.deepStrictEqual(
          [...config.peers.values()].map(({ port }) => port),
          planned.map(({ config }) => config.raftPort)
        )
      }
    }))

  it.effect("port 0 gives each node a free port, and the peers list those ports", () =>
    Effect.gen(function*() {
      const planned = yield* plan({ ...defaults, raftPort: 0, rpcPort: 0, redisPort: 0 }, {})
      const chosen = planned.flatMap(({ config }) => [config.raftPort, config.rpcPort, config.redisPort!])
      assert.strictEqual(new Set(chosen.filter((port) => port > 1_024)).size, 9)
      assert.deepStrictEqual(planned.map(({ config }) => config.httpPort), [8081, 8082, 8083])
      const peerPorts = [...planned[0].config.peers.values()].map(({ port }) => port)
      assert.deepStrictEqual(peerPorts, planned.map(({ config }) => config.raftPort))
    }))

  it.effect("the plan passes each node's own settings as flags", () =>
    Effect.gen(function*() {
      const [, second] = yield* plan({ ...defaults, dataDir: "/d" }, {})
      assert.deepStrictEqual(second?.args, [
        "start",
        "--node-id=node2",
        "--http-port=8082",
        "--raft-port=9082",
        "--rpc-port=7082",
        "--bootstrap=auto",
        "--data-dir=/d/node2",
        "--peers=node1@127.0.0.1:9081,node2@127.0.0.1:9082,node3@127.0.0.1:9083"
      ])
    }))

  it.effect("the plan takes shared settings from the environment, but not per-node settings", () =>
    Effect.gen(function*() {
      const planned = yield* plan(defaults, {
        HOLDFAST_NODE_ID: "x",
        HOLDFAST_HTTP_PORT: "1",
        HOLDFAST_PEERS: "x@h:1",
        HOLDFAST_HEARTBEAT_MILLIS: "20",
        HOLDFAST_LOG_LEVEL: "debug"
      })
      assert.deepStrictEqual(planned.map(({ config }) => config.httpPort), [8081, 8082, 8083])
      assert.deepStrictEqual(planned.map(({ config }) => config.timings.heartbeatMillis), [20, 20, 20])
      assert.strictEqual(planned[0].logging.level, "debug")
    }))

  it.effect.each([
    ["0.0.0.0", "127.0.0.1:9081"],
    ["::", "127.0.0.1:9081"],
    ["10.1.2.3", "10.1.2.3:9081"],
    ["::1", "[::1]:9081"]
  ])("nodes that listen on %s use the peer address %s", ([host, address]) =>
    Effect.gen(function*() {
      const [first] = yield* plan({ ...defaults, nodes: 1 }, { HOLDFAST_HOST: host, HOLDFAST_INSECURE: "true" })
      assert.strictEqual(first.config.host, host)
      assert.strictEqual(first.args.at(-1), `--peers=node1@${address}`)
    }))

  it.effect("planning fails on an invalid setting or a port conflict", () =>
    Effect.gen(function*() {
      const errorFor = (options: Partial<typeof defaults>, variables: Record<string, string> = {}) =>
        Effect.map(Effect.flip(plan({ ...defaults, ...options }, variables)), ({ message }) => message)
      assert.strictEqual(
        yield* errorFor({}, { HOLDFAST_TTL_MILLIS_MIN: "no" }),
        `ttlMillisMin is "no" (from HOLDFAST_TTL_MILLIS_MIN), but must be whole milliseconds, from 1 to 2147483647`
      )
      assert.strictEqual(
        yield* errorFor({ httpPort: 65_534 }),
        "httpPort is 65536 (from holdfast dev), but must be a port, from 1 to 65535"
      )
      assert.strictEqual(
        yield* errorFor({ raftPort: 8083 }),
        "port 8083 would be both Raft of node1 and HTTP of node3; ports are numbered from --raft-port and --http-port"
      )
    }))

  it.effect("portsOf lists each port of a node with the flag that changes it", () =>
    Effect.gen(function*() {
      const [first] = yield* plan(defaults, {})
      assert.deepStrictEqual(portsOf(first).map(({ flag, name, port }) => `${port} ${name} ${flag}`), [
        "8081 HTTP of node1 --http-port",
        "9081 Raft of node1 --raft-port",
        "7081 RPC of node1 --rpc-port"
      ])
    }))
})
