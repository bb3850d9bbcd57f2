/** The options of the cluster harness: a release per node, and a load balancer in front. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import packageJson from "../../package.json" with { type: "json" }
import * as Cluster from "./Cluster.ts"
import { request } from "./Http.ts"
import { has } from "./Prerequisite.ts"
import { previous, previousRelease } from "./Release.ts"

it.live.runIf(has(previousRelease))(
  "A node of the previous release reports its version until it is upgraded",
  () =>
    Effect.gen(function*() {
      const { nodes: [node] } = yield* Cluster.start({ releases: ["previous"] })
      const metrics = Effect.map(node!.request("GET", "/metrics"), ({ body }) => String(body["text"]))
      assert.include(yield* metrics, `version="${previous.version}"`)
      yield* node!.restartWith("current")
      assert.include(yield* metrics, `version="${packageJson.version}"`)
    }),
  // The first use of a release on a machine builds it.
  600_000
)

for (const front of ["haproxy", "nginx"] as const) {
  it.live.runIf(has(front))(`${front} in front of a cluster reaches every running node`, () =>
    Effect.gen(function*() {
      const { nodes, urls: [url] } = yield* Cluster.start({ front })
      const nodeId = Effect.map(request("GET", `${url}/cluster/status`), ({ body }) => body["nodeId"])
      const reached = Effect.map(Effect.replicateEffect(nodeId, 6), (ids) => [...new Set(ids)])
      assert.sameMembers(yield* reached, ["node1", "node2", "node3"])
      yield* nodes[0]!.kill("SIGKILL")
      assert.sameMembers(yield* reached, ["node2", "node3"])
    }))
}
