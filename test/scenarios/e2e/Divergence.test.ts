/**
 * A real node starts from a snapshot that is intact, but whose state differs from that of its peers.
 */
import { assert, layer } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { existsSync, statSync } from "node:fs"
import { join } from "node:path"
import { LockStore } from "../../../src/node/LockStore.ts"
import * as DiskSnapshotStore from "../../../src/storage/snapshots/DiskSnapshotStore.ts"
import { copyName, markerName } from "../../../src/storage/snapshots/DivergenceFiles.ts"
import { makeDisk } from "../../../src/storage/snapshots/SnapshotStoreFile.ts"
import { snapshotChunksOf } from "../../lock/support/snapshots.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { acquire, show, tokensOf } from "../../support/Locks.ts"
import { addPhantomSession, phantom } from "../../support/PhantomSession.ts"
import { longTimeouts, TestCluster } from "../../support/TestCluster.ts"
import { until } from "../../support/Until.ts"

const tamper = Effect.fnUntraced(
  function*(directory: string) {
    const [lockStore, store] = [yield* LockStore, yield* DiskSnapshotStore.open(yield* makeDisk(directory))]
    const loader = lockStore.restoring()
    yield* Stream.runForEach(store.blocks, (block) => Effect.sync(() => loader.add(block)))
    loader.install()
    addPhantomSession(lockStore)
    yield* store.write(store.latest()!.snapshot, Stream.fromIterable(snapshotChunksOf(lockStore.snapshot())))
  },
  Effect.provide(Layer.fresh(LockStore.layer)),
  Effect.scoped
)

const flags = [...longTimeouts, "--compare-interval-millis=200"]

layer(TestCluster.layerWith(3, flags), { excludeTestServices: true, timeout: 90_000 })("A diverged node", (it) => {
  it.effect(
    "a diverged node repairs itself, and reports that in its log, its status and its metrics",
    () =>
      Effect.gen(function*() {
        const { followers: [node], leader } = yield* (yield* TestCluster).healed
        assert.isDefined(node)
        const held = yield* acquire(node, "kept", { ttlMs: 600_000 })
        assert.strictEqual((yield* node.request("POST", "/cluster/snapshot", {})).status, 200)
        yield* node.kill("SIGTERM")
        const directory = join(node.dataDir, "snapshots")
        yield* tamper(directory)
        yield* node.start

        const isRepaired = Effect.map(
          node.status,
          ({ diagnoses }) => diagnoses?.find(({ message }) => message.includes("was repaired")) ?? null
        )
        assert.strictEqual((yield* until("the node reports its repair", isRepaired)).cause, "divergence")
        assert.match(node.said(), /state differs from that of the majority[^]*repaired this node's state/)
        assert.match(
          String((yield* node.request("GET", "/metrics")).body["text"]),
          /^holdfast_replica_repairs_total 1$/m
        )
        assert.deepStrictEqual(tokensOf(yield* show(leader, "kept")), [held.body["token"]])
        const sessions = yield* node.request("GET", "/v1/sessions?consistency=stale")
        assert.strictEqual(sessions.status, 200)
        assert.notInclude(JSON.stringify(sessions.body), phantom)

        assert.isFalse(existsSync(join(directory, markerName)))
        assert.strictEqual(statSync(join(directory, copyName)).mode & 0o777, 0o600)
        assert.strictEqual((yield* runToEnd(["snapshot", "inspect", join(directory, copyName)])).code, 0)
      }),
    120_000
  )
})
