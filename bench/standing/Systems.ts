/**
 * Three nodes of Holdfast or etcd with default settings, and with TLS for clients and peers. Holdfast also requires an
 * access key.
 */
import { Array, Effect, Schema, type Scope } from "effect"
import { cpSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { writeCommand } from "../../scripts/build/bundles.ts"
import { KeyMade } from "../../src/api/AccessEndpoints.ts"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../src/net/ClusterKeyFile.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import * as Http from "../../test/support/Http.ts"
import { sourceLauncher } from "../../test/support/Program.ts"
import { installationOf, type Release } from "../../test/support/Release.ts"
import { startEtcdCluster } from "../../test/support/servers/EtcdServer.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import { until } from "../../test/support/Until.ts"

export interface Member {
  readonly address: string
  readonly pid: () => number
  readonly term: Effect.Effect<number, Http.NoAnswer>
  /** Stops the node gracefully, starts it again, and waits until it is ready. */
  readonly restart: Effect.Effect<void, never, Scope.Scope>
}

export interface System {
  readonly members: ReadonlyArray<Member>
  /** The position of the leader. */
  readonly leader: Effect.Effect<number>
  readonly certificate: string
  readonly key: string
}

export const [nodesCore, clientsCore] = [["taskset", "-c", "0"], ["taskset", "-c", "1"]]

/** The highest term among a majority of the nodes. */
export const termOf = (members: ReadonlyArray<Pick<Member, "term">>): Effect.Effect<number> => {
  const responses = Effect.forEach(members, ({ term }) => Effect.option(Effect.timeout(term, "10 seconds")), {
    concurrency: "unbounded"
  })
  const highest = (terms: ReadonlyArray<number>) => terms.length > members.length / 2 ? Math.max(...terms) : null
  return Effect.orDie(
    until("a majority responds", Effect.map(responses, (all) => highest(Array.getSomes(all))), 300_000)
  )
}

type Start = (site: Cluster.Site) => Effect.Effect<System, never, Scope.Scope>

/** Builds the `holdfast` command as it is shipped, because running the sources takes more memory. */
export const launcherOf = Effect.fnUntraced(function*(release: Release) {
  const installation = yield* installationOf(release)
  // `bench -- all` builds the command once for all its parts.
  if (release !== "current" || installation.launcher !== sourceLauncher) return installation.launcher
  const directory = yield* tempDir
  for (const path of ["bin", "package.json"]) {
    cpSync(join(installation.directory, path), join(directory, path), { recursive: true })
  }
  yield* Effect.promise(() => writeCommand(directory))
  return join(directory, "bin/holdfast.js")
})

const writePem = Effect.fnUntraced(function*(pem: string) {
  const file = join(yield* tempDir, "file.pem")
  writeFileSync(file, pem, { mode: 0o600 })
  return file
})

const holdfast: Start = Effect.fnUntraced(function*(site) {
  const clusterKey = newKey([site.host])
  const file = yield* writePem(format([clusterKey]))
  const nodes = yield* Cluster.make([site, site, site], [`--cluster-key-file=${file}`])
  const url = `http://${site.host}:${(yield* Cluster.caughtUp(nodes)).leader.httpPort}/access/keys`
  const { body } = yield* Http.request("POST", url, { account: "bench", may: ["acquire:bench/*"] }, clusterKey)
  return {
    members: nodes.map((node) => ({
      address: `${site.host}:${node.httpPort}`,
      pid: () => node.process().pid,
      term: Effect.map(node.status, ({ term }) => term),
      restart: node.restartWith("current")
    })),
    leader: Effect.map(Cluster.settled(nodes), ({ leader }) => nodes.indexOf(leader)),
    certificate: clusterKey.certificate,
    key: (yield* Schema.decodeUnknownEffect(KeyMade)(body)).key
  }
}, Effect.orDie)

const etcd: Start = Effect.fnUntraced(function*(site) {
  const { certificate, privateKey } = newKey([site.host])
  const tls = { certFile: yield* writePem(certificate), keyFile: yield* writePem(privateKey) }
  const { leader, members } = yield* startEtcdCluster([site, site, site], { tls })
  return { members, leader, certificate, key: "" }
})

export const systems = { holdfast, etcd }
export type SystemName = keyof typeof systems
