/**
 * The systems that run under the faults, each with default settings and its own client library.
 */
import { Effect, type Scope } from "effect"
import { fileURLToPath } from "node:url"
import * as Cluster from "../../test/support/Cluster.ts"
import { statusOf } from "../../test/support/NodeStatus.ts"
import { startEtcdCluster } from "../../test/support/servers/EtcdServer.ts"
import * as Etcd from "../peers/etcd/Etcd.ts"
import { missing, output } from "../peers/System.ts"

export interface RunningCluster {
  readonly pids: ReadonlyArray<number>
  readonly addresses: ReadonlyArray<string>
  /** The position of the leader. */
  readonly leader: Effect.Effect<number>
  /** Whether a healthy node's status names this cause for the faulty node. Null if the status has no diagnosis. */
  readonly isDiagnosed: ((faulty: number, cause: string) => Effect.Effect<boolean>) | null
}

export interface System {
  readonly name: string
  /** The command that runs the load generator. */
  readonly generator: readonly [program: string, ...args: ReadonlyArray<string>]
  readonly start: (sites: ReadonlyArray<Cluster.Site>) => Effect.Effect<RunningCluster, never, Scope.Scope>
}

/** The only system to which the targets apply. */
export const own = "Holdfast"

const holdfast: System = {
  name: own,
  generator: [process.execPath, fileURLToPath(new URL("holdfast/main.ts", import.meta.url))],
  start: Effect.fnUntraced(function*(sites) {
    const nodes = yield* Cluster.make(sites)
    const leader = Effect.map(Effect.orDie(Cluster.caughtUp(nodes)), (roles) => nodes.indexOf(roles.leader))
    yield* leader
    const isDiagnosed = Effect.fnUntraced(function*(faulty: number, expected: string) {
      const status = yield* statusOf(nodes[(faulty + 1) % nodes.length]!)
      return (status?.diagnoses ?? []).some(({ cause, nodeId, peer }) =>
        cause === expected && [nodeId, peer].includes(nodes[faulty]!.nodeId)
      )
    })
    return { pids: Cluster.pidsOf(nodes), addresses: Cluster.addressesOf(nodes), leader, isDiagnosed }
  })
}

const etcd = Effect.gen(function*() {
  const version = /\d[\d.]+/.exec(yield* output("etcd", ["--version"]))
  const system: System = {
    name: `etcd ${version}`,
    generator: [yield* Etcd.compile(new URL("etcd/load.go", import.meta.url))],
    start: (sites) => Effect.map(startEtcdCluster(sites), (cluster) => ({ ...cluster, isDiagnosed: null }))
  }
  return system
})

export const systems = {
  holdfast: { obstacle: () => null, make: Effect.succeed(holdfast) },
  etcd: { obstacle: () => missing(Etcd.Etcd.needs).length === 0 ? null : Etcd.Etcd.hint, make: etcd }
}

export type SystemKey = keyof typeof systems

export const systemKeys = Object.keys(systems) as Array<SystemKey>
