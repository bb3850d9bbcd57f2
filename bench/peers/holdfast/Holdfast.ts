/**
 * A three-node Holdfast cluster with default settings, driven by its own client and by Redis and etcd clients.
 */
import { Effect } from "effect"
import * as Cluster from "../../../test/support/Cluster.ts"
import * as Child from "../../lib/Child.ts"
import { clientNeeds, mutexOn } from "../etcd/Etcd.ts"
import { redlockOn } from "../redlock/Redlock.ts"
import { type Figures, leaderFirst, missing, type Peer, type System } from "../System.ts"

/** The name of Holdfast with its own client. */
export const own = "Holdfast"

const make: Peer["make"] = Effect.fnUntraced(function*({ expose, host }) {
  const site = { ...Cluster.loopback, advertisedHost: host }
  const { etcd, redis, sites } = yield* Cluster.withCompatPorts([site, site, site])
  const nodes = yield* Cluster.make(sites)
  const compatPorts = [...etcd, ...redis].map(({ port }) => port)
  yield* expose([...nodes.flatMap(({ raftPort, rpcPort }) => [raftPort, rpcPort]), ...compatPorts])
  const leader = nodes.indexOf((yield* Effect.orDie(Cluster.caughtUp(nodes))).leader)
  const pids = Cluster.pidsOf(nodes)
  const addresses = nodes.map(({ rpcPort }) => `${host}:${rpcPort}`)
  const generator = yield* Child.make(new URL("main.ts", import.meta.url), addresses)
  const systems: Array<System> = [
    { name: own, pids, run: (request) => generator.ask<Figures>(request) },
    redlockOn("Redlock on Holdfast", pids, leaderFirst(redis, leader).map(({ port }) => [{ host, port }]))
  ]
  if (missing(clientNeeds).length > 0) return systems
  const endpoints = leaderFirst(etcd, leader).map(({ port }) => `${host}:${port}`)
  return [...systems, yield* mutexOn("concurrency.Mutex on Holdfast", pids, endpoints)]
})

export const Holdfast: Peer = { needs: [], hint: "", make }
