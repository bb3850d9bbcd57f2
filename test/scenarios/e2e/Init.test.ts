/** `holdfast init` and the `insecure` setting, as an operator sees them on real processes. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { addressesOf, loopback, nodesAt } from "../../support/Cluster.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { tempDir } from "../../support/TempDir.ts"
import { argsOf, type TestNode } from "../../support/TestNode.ts"

const manual = "--bootstrap=manual"

const init = (node: TestNode, flags: ReadonlyArray<string> = [], env = {}) =>
  runToEnd(["init", `--nodes=${addressesOf([node])}`, ...flags], { env })

describe("holdfast init", () => {
  it.live("waits for all nodes to start, creates the cluster, and changes nothing when it is repeated", () =>
    Effect.gen(function*() {
      const [first, second] = yield* nodesAt([loopback, loopback], [manual])
      yield* first.start
      const early = yield* init(first, ["--wait=0"])
      assert.strictEqual(early.code, 69)
      assert.match(early.stderr, /is waiting for node2 at 127/)
      const { body, status } = yield* first.request("GET", "/readyz")
      assert.strictEqual(status, 503)
      assert.match(String(body["detail"]), /holdfast init.*holdfast snapshot restore/)

      const created = yield* Effect.forkChild(init(second!, ["--wait=2m", "--json"]))
      yield* second!.start
      const { stdout } = yield* Fiber.join(created)
      yield* first.ready
      const { clusterId } = yield* first.status
      assert.deepStrictEqual(JSON.parse(stdout), { created: true, clusterId })
      const again = yield* init(first)
      assert.deepStrictEqual(
        [again.code, again.stdout],
        [0, `Cluster ${clusterId} already exists. Nothing was changed.\n`]
      )
    }))

  it.live("needs the cluster key if the node has one, and creates a cluster that requires authentication", () =>
    Effect.gen(function*() {
      const keyFile = join(yield* tempDir, "cluster.pem")
      yield* runToEnd(["cluster-key", "new", keyFile])
      const [node] = yield* nodesAt([loopback], [manual, `--cluster-key-file=${keyFile}`])
      yield* node.start
      const denied = yield* init(node, ["--wait=0"])
      assert.strictEqual(denied.code, 69)
      assert.include(denied.stderr, "set HOLDFAST_CLUSTER_KEY_FILE")
      const run = yield* runToEnd(["run", "job", `--nodes=${addressesOf([node])}`, "--", "true"])
      assert.strictEqual(run.code, 69)
      assert.match(run.stderr, /the cluster has no data at .*`holdfast init`/)
      assert.match(String((yield* node.request("GET", "/v1/locks")).body["detail"]), /^This node has no data/)
      const { stdout } = yield* init(node, [], { HOLDFAST_CLUSTER_KEY_FILE: keyFile })
      assert.match(stdout, /^Created cluster \S+\.\n$/)
      assert.strictEqual((yield* node.request("GET", "/v1/locks")).status, 401)
    }))
})

it.live("a node without a key refuses to listen beyond loopback, before it creates its data directory", () =>
  Effect.gen(function*() {
    const [node] = yield* nodesAt([loopback])
    const { code, stderr } = yield* runToEnd(argsOf({ ...node, host: "0.0.0.0" }))
    assert.strictEqual(code, 1)
    assert.match(stderr, /HOLDFAST_CLUSTER_KEY_FILE[^]*HOLDFAST_INSECURE=true/)
    assert.isFalse(existsSync(node.dataDir))
  }))
