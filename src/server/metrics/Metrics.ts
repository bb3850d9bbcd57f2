/**
 * The node's metrics in the Prometheus text format. Process metrics are included when the CLI runs the node.
 */
import { Clock, Context, Effect, Layer } from "effect"
import { ownAddresses } from "../../config/AdvertisedAddresses.ts"
import { NodeConfig } from "../../config/NodeConfig.ts"
import { version } from "../../config/ReleaseVersion.ts"
import { CurrentClientMemory } from "../../net/ClientMemory.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { FileStates } from "../../transport/keys/WatchedKeyFiles.ts"
import { expiriesOf } from "../access/ExpiryWarnings.ts"
import { CurrentClientRegistry } from "../clients/ClientRegistry.ts"
import * as OperatorView from "../cluster/OperatorView.ts"
import { TokenVerifier } from "../identity/TokenVerifier.ts"
import { Exposition } from "./Exposition.ts"
import { collectIssuers } from "./IssuerCollector.ts"
import { collectLockGroups, groupLocks } from "./LockMetricsByGroup.ts"
import { collectLocks, collectNode, collectRaft } from "./NodeCollectors.ts"
import { collectClientMemory, collectFiles, collectRuntime, collectTraffic } from "./PortCollectors.ts"
import { collectCompletionGroups, collectRunKeys, groupCompletions } from "./RunKeyMetrics.ts"
import { RuntimeProbe } from "./RuntimeProbe.ts"
import { Traffic } from "./TrafficCounters.ts"

export class Metrics extends Context.Service<Metrics, {
  /** Renders the current metric values without contacting any other node. */
  readonly scrape: Effect.Effect<string>
}>()("server/Metrics") {
  static readonly layer = Layer.effect(Metrics, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const { access, lockSummaries, table } = yield* RaftNode
  const { readings } = yield* OperatorView.make
  const config = yield* NodeConfig
  const files = yield* FileStates
  const clock = yield* Clock.Clock
  const traffic = yield* Traffic
  const clientMemory = yield* CurrentClientMemory
  const clients = yield* CurrentClientRegistry
  const probe = yield* RuntimeProbe
  const { issuers } = yield* TokenVerifier
  const url = dashboardUrl(config)
  return Metrics.of({
    scrape: Effect.gen(function*() {
      const groups = yield* groupLocks(lockSummaries, config.metricsPrefixes)
      const completions = yield* groupCompletions((after) => table().lastCompletions(after), config.metricsPrefixes)
      const read = yield* readings
      const exposition = new Exposition()
      const { nodeId } = read.status
      exposition.gauge("build_info", "Always 1, labeled with the node and its version.", 1, { node: nodeId, version })
      exposition.gauge("dashboard_info", "Always 1, labeled with the dashboard's URL, for links in alerts.", 1, { url })
      for (const collect of [collectRaft, collectNode, collectLocks]) collect(exposition, read)
      for (const [cause, count] of clients?.losses.counts ?? []) {
        exposition.counter("lock_losses_total", "Lost locks that clients have reported to this node.", count, { cause })
      }
      collectLockGroups(exposition, groups)
      collectRunKeys(exposition, table().completionUsage(), read.status.memory.maxBytes)
      collectCompletionGroups(exposition, completions, clock.currentTimeMillisUnsafe())
      collectTraffic(exposition, traffic)
      if (clientMemory !== null) collectClientMemory(exposition, clientMemory)
      collectFiles(exposition, files, expiriesOf(files, access().state, clock.currentTimeMillisUnsafe()))
      if (config.identity !== null) collectIssuers(exposition, issuers, config.identity.keysAgeMillisMax)
      const runtime = probe()
      if (runtime !== null) collectRuntime(exposition, runtime)
      return exposition.text
    })
  })
})

/**
 * Returns the dashboard URL: the first configured origin, or else this node's address. The address uses HTTPS if
 * available, because a remote browser can log in only over TLS.
 */
const dashboardUrl = (config: NodeConfig["Service"]): string => {
  const { clusterKeyFile, ownOrigins, tls: { authority, certificate } } = config
  const hasTls = clusterKeyFile !== null || authority !== null || certificate !== null
  return ownOrigins[0] ?? `${hasTls ? "https" : "http"}://${ownAddresses(config).http}`
}
