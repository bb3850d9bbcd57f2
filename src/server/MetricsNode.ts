/**
 * `Metrics` of the node in this process, and of the process itself if the command line measures it.
 */
import { Clock, Effect, Layer } from "effect"
import { FileStates } from "../node/keys/Watched.ts"
import { RaftNode } from "../node/RaftNode.ts"
import { version } from "../node/Version.ts"
import { endingsOf } from "./Expiring.ts"
import { Metrics } from "./Metrics.ts"
import { Exposition } from "./metrics/Exposition.ts"
import { collectLocks, collectNode, collectRaft } from "./metrics/NodeSamples.ts"
import { collectFiles, collectRuntime, collectTraffic } from "./metrics/PortSamples.ts"
import { RuntimeProbe } from "./metrics/RuntimeProbe.ts"
import { Traffic } from "./metrics/Traffic.ts"

export const layer = Layer.effect(
  Metrics,
  Effect.gen(function*() {
    const { access, readings } = yield* RaftNode
    const files = yield* FileStates
    const clock = yield* Clock.Clock
    const traffic = yield* Traffic
    const probe = yield* RuntimeProbe
    return Metrics.of({
      scrape: Effect.map(readings, (read) => {
        const exposition = new Exposition()
        const { nodeId } = read.status
        exposition.gauge("build_info", "1, and the node and its release.", 1, { node: nodeId, version })
        for (const collect of [collectRaft, collectNode, collectLocks]) collect(exposition, read)
        collectTraffic(exposition, traffic)
        collectFiles(exposition, files, endingsOf(files, access().state, clock.currentTimeMillisUnsafe()))
        const runtime = probe()
        if (runtime !== null) collectRuntime(exposition, runtime)
        return exposition.text
      })
    })
  })
)
