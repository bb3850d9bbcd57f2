/** Beyond loopback, a node with a cluster key serves callers without credentials only with `insecure`. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { parseAddress } from "../../../src/config/PeerList.ts"
import { format } from "../../../src/net/ClusterKeyFile.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { inquire } from "../../../src/transport/Inquiry.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { timeoutsFor } from "../../../src/transport/Timeouts.ts"
import { tcpMedium } from "../../../src/transport/TransportTcp.ts"
import * as RealNode from "../../cli/support/RealNode.ts"
import { holdfast, holdfastWith } from "../../cli/support/running.ts"
import { request } from "../../support/Http.ts"
import { tempDir } from "../../support/TempDir.ts"
import { helloOf } from "../../transport/Node.ts"
import { overEtcd } from "./OverEtcd.ts"
import { overRedis } from "./OverRedis.ts"
import type { SecuredNode } from "./SecuredNode.ts"

type Node = RealNode.RealNode["Service"]

/** The data of a cluster that has run without a key, its backup, and the settings that add a key and a public host. */
const openCluster = Effect.gen(function*() {
  const directory = yield* tempDir
  const [dataDir, backup, clusterKeyFile] = [join(directory, "data"), join(directory, "backup"), join(directory, "key")]
  yield* Effect.scoped(
    Effect.flatMap(RealNode.start(dataDir), ({ rpc }) => holdfast("snapshot", "save", backup, `--nodes=${rpc}`))
  )
  writeFileSync(clusterKeyFile, format([newKey([])]))
  const operate = ({ rpc }: Node, ...args: ReadonlyArray<string>) =>
    holdfastWith({ HOLDFAST_CLUSTER_KEY_FILE: clusterKeyFile }, ...args, `--nodes=${rpc}`)
  return { backup, dataDir, exposed: { clusterKeyFile, host: "0.0.0.0" }, operate }
})

const statusOf = ({ http }: Node, path: string) =>
  Effect.map(request("GET", `http://${http}${path}`), ({ status }) => status)

/** The ports that serve a caller without credentials. */
const openPorts = Effect.fnUntraced(function*(at: Node) {
  const serves = (probesOf: typeof overRedis) => {
    const { ask } = Object.values(probesOf({ at } as SecuredNode["Service"])).find(({ does }) => does === "get")!
    return Effect.map(ask(null), ({ refusal }) => refusal === null)
  }
  const address = yield* Effect.fromOption(parseAddress(at.raft))
  const hello = Effect.succeed({
    ...helloOf(NodeId.make("guest"), "disk", "127.0.0.1:1"),
    clusterId: null,
    joins: true
  })
  const guest = { hello, needsKey: () => false, timeouts: timeoutsFor(5_000), versions: ourVersions }
  const ports = {
    http: (yield* statusOf(at, "/v1/locks")) === 200,
    rpc: (yield* holdfast("locks", `--nodes=${at.rpc}`)).code === 0,
    redis: yield* serves(overRedis),
    etcd: yield* serves(overEtcd),
    raft: (yield* inquire(tcpMedium(address), guest, NodeId.make("solo"), address))._tag === "Admits"
  }
  return Object.entries(ports).flatMap(([port, isOpen]) => isOpen ? port : [])
})

describe("A node with a key beyond loopback, on data with authentication disabled", () => {
  it.live("serves only probes and the operator, who can enable authentication and admit anonymous callers", () =>
    Effect.gen(function*() {
      const { dataDir, exposed, operate } = yield* openCluster
      const node = yield* RealNode.start(dataDir, exposed)
      assert.isEmpty(yield* openPorts(node))
      assert.deepStrictEqual([yield* statusOf(node, "/healthz"), yield* statusOf(node, "/readyz")], [200, 200])
      assert.notInclude((yield* operate(node, "status")).stdout, "anyone")
      assert.strictEqual((yield* operate(node, "auth", "enable")).code, 0)
      const { code, stderr } = yield* operate(node, "auth", "disable")
      assert.strictEqual(code, 1)
      assert.include(stderr, "solo listens beyond loopback: restart it with --insecure")
      yield* operate(node, "key", "set-permissions", "anonymous", "look:*")
      assert.strictEqual(yield* statusOf(node, "/v1/locks"), 200)
    }))

  it.live("serves anyone with `insecure`, until authentication is enabled", () =>
    Effect.gen(function*() {
      const { dataDir, exposed, operate } = yield* openCluster
      const node = yield* RealNode.start(dataDir, { ...exposed, insecure: "true" })
      assert.deepStrictEqual(yield* openPorts(node), ["http", "rpc", "redis", "etcd", "raft"])
      yield* operate(node, "auth", "enable", "--now")
      assert.isEmpty(yield* openPorts(node))
      assert.strictEqual((yield* operate(node, "auth", "disable")).code, 0)
    }))

  it.live("serves no unauthenticated caller after a restore, which appears in `auth log`", () =>
    Effect.gen(function*() {
      const { backup, dataDir, exposed, operate } = yield* openCluster
      const target = ["--node-id=solo", "--raft=127.0.0.1:1", `--data-dir=${dataDir}.new`]
      yield* holdfast("snapshot", "restore", backup, ...target, "--grant-now", "--forget-keys")
      const node = yield* RealNode.start(`${dataDir}.new`, exposed)
      assert.isEmpty(yield* openPorts(node))
      const { stdout } = yield* operate(node, "auth", "log")
      assert.match(stdout, /snapshot restore +entry \d+ of cluster \w+, with no keys +restore/)
    }))

  it.live("does not start on data from before 0.10.0, unless either remedy is applied", () =>
    Effect.gen(function*() {
      const { dataDir, exposed, operate } = yield* openCluster
      writeFileSync(join(dataDir, "created-by"), "0.10.99\n")
      yield* Effect.scoped(RealNode.start(dataDir, exposed))
      writeFileSync(join(dataDir, "created-by"), "0.9.0\n")
      const { message } = yield* Effect.scoped(Effect.flip(RealNode.start(dataDir, exposed)))
      assert.match(message, /HOLDFAST_INSECURE=true.*`holdfast auth enable`/)
      const insecure = RealNode.start(dataDir, { ...exposed, insecure: "true" })
      yield* Effect.scoped(Effect.flatMap(insecure, (node) => operate(node, "auth", "enable")))
      assert.strictEqual(yield* statusOf(yield* RealNode.start(dataDir, exposed), "/v1/locks"), 401)
    }))
})
