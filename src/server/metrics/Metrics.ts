/**
 * The node's metrics in the Prometheus text format. Process metrics are included when the CLI runs the node.
 */
import { Clock, Context, Effect, Layer } from "effect"
import { version } from "../../config/Version.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { FileStates } from "../../transport/keys/WatchedKeyFiles.ts"
import { expiriesOf } from "../access/ExpiryWarnings.ts"
import { Exposition } from "./Exposition.ts"
import { collectLocks, collectNode, collectRaft } from "./NodeCollectors.ts"
import { collectFiles, collectRuntime, collectTraffic } from "./PortCollectors.ts"
import { RuntimeProbe } from "./RuntimeProbe.ts"
import { Traffic } from "./TrafficCounters.ts"

export class Metrics extends Context.Service<Metrics, {
  /** Renders the current metric values without contacting any other node. */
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
