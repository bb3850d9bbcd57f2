/**
 * A Holdfast cluster as in production: TLS on every connection, and TypeScript clients with an access key.
 */
import { Effect, Schema } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { KeyMade } from "../../../src/api/AccessEndpoints.ts"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../../src/net/ClusterKeyFile.ts"
import * as Cluster from "../../../test/support/Cluster.ts"
import * as Http from "../../../test/support/Http.ts"
import { tempDir } from "../../../test/support/TempDir.ts"
import type { Network } from "../Network.ts"
import type { Figures, Peer, System } from "../System.ts"
import * as Generator from "./Generator.ts"

/** Starts a cluster that requires authentication, and creates a key for the locks under `bench/`. */
export const start = Effect.fnUntraced(function*(
  sites: ReadonlyArray<Cluster.Site>,
  expose: Network["expose"] = () => Effect.void
) {
  const keyFile = join(yield* tempDir, "cluster.pem")
  const clusterKey = newKey([])
  writeFileSync(keyFile, format([clusterKey]), { mode: 0o600 })
  const nodes = yield* Cluster.make(sites, [`--cluster-key-file=${keyFile}`])
  yield* expose(nodes.flatMap(({ raftPort, rpcPort }) => [raftPort, rpcPort]))
  const { leader } = yield* Cluster.caughtUp(nodes)
  const account = { account: "bench", may: ["acquire:bench/*"] }
  const { body } = yield* Http.request(
    "POST",
    `http://${leader.host}:${leader.httpPort}/access/keys`,
    account,
    clusterKey
  )
  const { key } = yield* Schema.decodeUnknownEffect(KeyMade)(body)
  return { clusterKey, key, nodes }
}, Effect.orDie)

const make: Peer["make"] = Effect.fnUntraced(function*({ expose, host }) {
  const site = { ...Cluster.loopback, advertisedHost: host }
  const { key, nodes } = yield* start([site, site, site], expose)
  const addresses = nodes.map(({ rpcPort }) => `${host}:${rpcPort}`)
  const generator = yield* Generator.start(addresses, { HOLDFAST_KEY: key })
  const system: System = {
    name: "Holdfast, TLS and access key",
    pids: Cluster.pidsOf(nodes),
    run: (request) => generator.ask<Figures>(request)
  }
  return [system]
})

export const Secured: Peer = { needs: [], hint: "", make }
