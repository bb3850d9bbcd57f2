/** The exposure rule and the restore, against the data and the nodes of the previous release. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import * as Cluster from "../../support/Cluster.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { acquire } from "../../support/Locks.ts"
import { has } from "../../support/Prerequisite.ts"
import { commitOf } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import { argsOf, make as makeNode } from "../../support/TestNode.ts"
import { assertStops, flagFor, holdfast } from "./Commands.ts"
import { earlierReleases } from "./Releases.ts"

const previous = earlierReleases.at(-1)!
const lock = { ttlMs: 600_000 }

/** Two nodes of the previous release with a cluster key, with authentication disabled, and with a held lock. */
const openCluster = Effect.gen(function*() {
  const directory = yield* tempDir
  const keyFile = join(directory, "cluster.pem")
  yield* holdfast("current", ["cluster-key", "new", keyFile])
  const site = { ...Cluster.loopback, release: previous }
  const nodes = yield* Cluster.make([site, site], [`--cluster-key-file=${keyFile}`, "--bootstrap=auto"])
  yield* Effect.forEach(nodes, ({ ready }) => ready)
  const operate = (...args: ReadonlyArray<string>) =>
    holdfast("current", [...args, flagFor(nodes)], { HOLDFAST_CLUSTER_KEY_FILE: keyFile })
  yield* operate("auth", "disable")
  yield* acquire(nodes[0], "kept", lock)
  yield* Cluster.caughtUp(nodes)
  return { directory, first: nodes[0], operate, second: nodes[1]! }
})

describe.runIf(has(commitOf(previous)))("A cluster of the previous release with authentication disabled", () => {
  it.live("an upgraded node refuses to start beyond loopback, and the previous release still has its locks", () =>
    Effect.gen(function*() {
      const { first } = yield* openCluster
      yield* assertStops(first)
      const { code, stderr } = yield* runToEnd(argsOf({ ...first, host: "0.0.0.0" }))
      assert.strictEqual(code, 1)
      assert.match(stderr, /HOLDFAST_INSECURE=true.*`holdfast auth enable`/)
      yield* Effect.andThen(first.start, first.ready)
      assert.strictEqual((yield* acquire(first, "kept", lock)).status, 409)
    }))

  it.live("its running member blocks a restored node, whose data the previous release can open", () =>
    Effect.gen(function*() {
      const { directory, first, operate, second } = yield* openCluster
      const [backup, raft] = [join(directory, "backup"), `127.0.0.1:${first.raftPort}`]
      yield* operate("snapshot", "save", backup)
      yield* assertStops(first)
      const restored = yield* makeNode({ ...first, dataDir: join(directory, "restored"), peers: `node1@${raft}` })
      const target = ["--node-id=node1", `--raft=${raft}`, `--data-dir=${restored.dataDir}`]
      yield* holdfast("current", ["snapshot", "restore", backup, ...target, "--grant-now"])
      assert.match((yield* runToEnd(argsOf(restored))).stderr, /may still be serving: node2 at \S+ rejects this node/)
      yield* assertStops(second)
      yield* Effect.andThen(restored.start, restored.ready)
      assert.strictEqual((yield* acquire(restored, "kept", lock)).status, 200)
      assert.match(yield* operate("auth", "log"), /snapshot restore/)
    }))
})
