/**
 * The node's metrics in the Prometheus text format. Process metrics are included when the CLI runs the node.
 */
import { Clock, Context, Effect, Layer } from "effect"
import { FileStates } from "../node/keys/Watched.ts"
import { RaftNode } from "../node/RaftNode.ts"
import { version } from "../node/Version.ts"
import { expiriesOf } from "./Expiring.ts"
import { Exposition } from "./metrics/Exposition.ts"
import { collectLocks, collectNode, collectRaft } from "./metrics/NodeSamples.ts"
import { collectFiles, collectRuntime, collectTraffic } from "./metrics/PortSamples.ts"
import { RuntimeProbe } from "./metrics/RuntimeProbe.ts"
import { Traffic } from "./metrics/Traffic.ts"

export class Metrics extends Context.Service<Metrics, {
  /** The current values. It contacts no other node. */
  readonly scrape: Effect.Effect<string>
}>()("server/Metrics") {
  static readonly layer = Layer.effect(Metrics, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const { access, readings } = yield* RaftNode
  const files = yield* FileStates
  const clock = yield* Clock.Clock
  const traffic = yield* Traffic
  const probe = yield* RuntimeProbe
  return Metrics.of({
    scrape: Effect.map(readings, (read) => {
      const exposition = new Exposition()
      const { nodeId } = read.status
      exposition.gauge("build_info", "Always 1, labeled with the node and its version.", 1, { node: nodeId, version })
      for (const collect of [collectRaft, collectNode, collectLocks]) collect(exposition, read)
      collectTraffic(exposition, traffic)
      collectFiles(exposition, files, expiriesOf(files, access().state, clock.currentTimeMillisUnsafe()))
      const runtime = probe()
      if (runtime !== null) collectRuntime(exposition, runtime)
      return exposition.text
    })
  })
})
