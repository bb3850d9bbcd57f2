/**
 * A three-node Holdfast cluster, driven by its own clients and by Redis and etcd clients.
 */
import { Effect } from "effect"
import * as Cluster from "../../../test/support/Cluster.ts"
import type { Release } from "../../../test/support/Release.ts"
import { launcherOf } from "../../standing/Systems.ts"
import { clientNeeds, mutexOn } from "../etcd/Etcd.ts"
import { Go } from "../go/Go.ts"
import { Java } from "../java/Java.ts"
import type { Network } from "../Network.ts"
import { systemsOf } from "../Package.ts"
import { Python } from "../python/Python.ts"
import { redlockOn } from "../redlock/Redlock.ts"
import { type Figures, isInstalled, leaderFirst, missing, type System } from "../System.ts"
import * as Generator from "./Generator.ts"

/** The name of Holdfast with its TypeScript client. */
export const own = "Holdfast"

const packages = { go: Go, java: Java, python: Python }

/** The clients that can drive the cluster. `ports` selects the Redis and etcd clients. */
export const clientKeys = ["typescript", ...Object.keys(packages), "ports"]

/** Starts the cluster, and returns one system for each selected client. */
export const start = Effect.fnUntraced(
  function*({ expose, host }: Network, selected: ReadonlyArray<string>, release: Release = "current") {
    const site = { ...Cluster.loopback, advertisedHost: host, launcher: yield* launcherOf(release) }
    const { etcd, redis, sites } = yield* Cluster.withCompatPorts([site, site, site])
    const nodes = yield* Cluster.make(sites)
    const compatPorts = [...etcd, ...redis].map(({ port }) => port)
    yield* expose([
      ...nodes.flatMap(({ httpPort, raftPort, rpcPort }) => [httpPort, raftPort, rpcPort]),
      ...compatPorts
    ])
    const leader = nodes.indexOf((yield* Effect.orDie(Cluster.caughtUp(nodes))).leader)
    const pids = Cluster.pidsOf(nodes)
    const systems: Array<System> = []
    if (selected.includes("typescript")) {
      const addresses = nodes.map(({ rpcPort }) => `${host}:${rpcPort}`)
      const generator = yield* Generator.start(addresses)
      systems.push({ name: own, pids, run: (request) => generator.ask<Figures>(request) })
    }
    const urls = leaderFirst(nodes, leader).map(({ httpPort }) => `http://${host}:${httpPort}`)
    for (const [key, client] of Object.entries(packages)) {
      if (selected.includes(key) && (yield* isInstalled(client))) systems.push(...yield* systemsOf(client, pids, urls))
    }
    if (!selected.includes("ports")) return systems
    systems.push(redlockOn("Redlock on Holdfast", pids, leaderFirst(redis, leader).map(({ port }) => [{ host, port }])))
    if (missing(clientNeeds).length > 0) return systems
    const endpoints = leaderFirst(etcd, leader).map(({ port }) => `${host}:${port}`)
    return [...systems, yield* mutexOn("concurrency.Mutex on Holdfast", pids, endpoints)]
  }
)
