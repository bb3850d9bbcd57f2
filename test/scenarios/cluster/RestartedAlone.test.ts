/**
 * Tests the stale reads of a node that restarts without a leader, and so cannot apply its log.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"

describe.each([["no snapshot", false], ["a snapshot from before the grant", true]])(
  "a node with %s",
  (_, snapshots) => {
    clusterTest("after a restart, stale reads fail until the node has caught up with a leader", function*() {
      const cluster = yield* makeCluster(3)
      const id = yield* cluster.elect
      yield* during(cluster.at(id).locks.acquire("earlier", wanted))
      if (snapshots) yield* during(cluster.at(id).node.takeSnapshot)
      yield* during(cluster.at(id).locks.acquire("job", { ...wanted, ttlMs: 3_600_000 }))
      for (const each of cluster.ids) yield* cluster.crash(each)
      yield* cluster.start(id, ourVersions)
      const { locks } = cluster.at(id)
      const page = { consistency: "stale", limit: 10 } as const
      const reads: ReadonlyArray<Effect.Effect<unknown, { readonly _tag: string; readonly detail: string }>> = [
        locks.get("job", "stale"),
        locks.explain("job", "stale"),
        locks.history("job", "stale"),
        locks.list(page),
        locks.search(page),
        locks.sessions(page)
      ]
      for (const millis of [0, 10_000]) {
        yield* pass(millis)
        for (
          const { _tag, detail } of yield* during(Effect.forEach(reads, (read) => Effect.flip(Effect.asVoid(read))))
        ) {
          assert.strictEqual(_tag, "NoLeader")
          assert.match(detail, /does not know the locks yet.*Missing: /)
        }
      }
      yield* cluster.start(cluster.others(id)[0]!, ourVersions)
      yield* pass(3_000)
      assert.lengthOf((yield* during(locks.get("job", "stale"))).holders, 1)
    })
  }
)
