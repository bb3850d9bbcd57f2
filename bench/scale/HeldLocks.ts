/**
 * Measures a cluster with many held locks: memory use, acquire latency compared with an empty cluster, pauses during a
 * snapshot, and restart time from that snapshot.
 */
import { Console, Effect } from "effect"
import { join } from "node:path"
import * as Cluster from "../../test/support/Cluster.ts"
import * as NodeProbe from "../../test/support/NodeProbe.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import { ratio, type Spread } from "../lib/Measured.ts"
import * as Probe from "../probe/Probe.ts"
import { read, type Summary } from "../profile/ProfileSummary.ts"
import * as Workload from "../workload/Workload.ts"
import * as BatchClient from "./BatchClient.ts"
import * as Sessions from "./Sessions.ts"

export interface Options {
  readonly locks: number
  readonly sessions: number
  readonly seconds: number
  readonly runs: number
}

export interface Results {
  readonly locks: number
  readonly sessions: number
  readonly fillSeconds: number
  /** The resident memory of each node, leader first. */
  readonly residentBytes: ReadonlyArray<number>
  /** The leader's used V8 heap. */
  readonly heapBytes: number
  readonly emptyResidentBytes: number
  readonly acquires: { readonly full: ReadonlyArray<Workload.Run>; readonly empty: ReadonlyArray<Workload.Run> }
  readonly p50Ratio: Spread
  readonly snapshot: {
    readonly bytes: number
    readonly seconds: number
    /** Event loop pauses in an interval before the snapshot, and during it. */
    readonly pausesBefore: Probe.Pauses
    readonly pauses: Probe.Pauses
  }
  readonly restart: NodeProbe.Start
  /** The CPU profile of a second restart. */
  readonly restartProfile: Summary
}

export const measure = Effect.fnUntraced(function*(options: Options) {
  const empty = yield* cluster
  const full = yield* cluster
  const since = performance.now()
  const client = yield* BatchClient.make(Cluster.addressesOf([full.leader])[0]!)
  const sessions = yield* Sessions.open(client, options.sessions, Sessions.longTtlMillis)
  yield* Sessions.hold(client, sessions, options.locks / options.sessions)
  const fillSeconds = (performance.now() - since) / 1000
  yield* Console.error(`${options.locks} locks are held after ${fillSeconds.toFixed(1)} s`)
  const acquires = yield* compare(full, empty, options)
  const snapshot = yield* takeSnapshot(full)
  const heapBytes = yield* NodeProbe.metric(full.leader, "process_heap_used_bytes")
  const residentBytes = [full.leader, ...full.followers].map(NodeProbe.residentBytes)
  yield* Console.error(`resident: ${residentBytes.map((bytes) => (bytes / 2 ** 20).toFixed(0)).join(", ")} MiB`)
  const restarted = yield* restart(full, yield* tempDir)
  yield* Console.error(`restarted in ${restarted.restart.millis.toFixed(0)} ms`)
  return {
    locks: options.locks,
    sessions: options.sessions,
    fillSeconds,
    residentBytes,
    heapBytes,
    emptyResidentBytes: NodeProbe.residentBytes(empty.leader),
    acquires,
    p50Ratio: ratio(acquires.full.map(p50Of), acquires.empty.map(p50Of)),
    snapshot,
    ...restarted
  } satisfies Results as Results
}, Effect.scoped)

const p50Of = ({ p50Ms }: Workload.Run) => p50Ms

/** Starts a cluster with a probe in each node. */
const cluster = Effect.gen(function*() {
  const probes = yield* Probe.make(3)
  const nodes = yield* Cluster.make(probes.map(({ site }) => site))
  const { followers, leader } = yield* Cluster.caughtUp(nodes)
  const workload = yield* Workload.make(Cluster.addressesOf(nodes), () => Cluster.pidsOf(nodes))
  yield* Workload.warmUp(workload, warmUpSeconds)
  return { leader, followers, workload, probeOf: (node: TestNode) => probes[nodes.indexOf(node)]! }
})

type RunningCluster = Effect.Success<typeof cluster>

const warmUpSeconds = 3

/** Interleaves single-worker runs on both clusters. */
const compare = Effect.fnUntraced(function*(full: RunningCluster, empty: RunningCluster, { runs, seconds }: Options) {
  const request = { workers: 1, seconds, hot: false } as const
  const acquires: { full: Array<Workload.Run>; empty: Array<Workload.Run> } = { full: [], empty: [] }
  for (let run = 1; run <= runs; run++) {
    acquires.empty.push(yield* empty.workload.run(request))
    acquires.full.push(yield* full.workload.run(request))
    const [before, now] = [acquires.empty.at(-1)!, acquires.full.at(-1)!]
    yield* Console.error(
      `${run}/${runs} p50 ${now.p50Ms.toFixed(2)} ms, empty cluster ${before.p50Ms.toFixed(2)} ms`
    )
  }
  return acquires
})

const takeSnapshot = Effect.fnUntraced(function*({ leader, probeOf }: RunningCluster) {
  const probe = probeOf(leader)
  yield* probe.pauses
  yield* Effect.sleep(quietMillis)
  const pausesBefore = yield* probe.pauses
  const since = performance.now()
  const { body, status } = yield* Effect.orDie(leader.request("POST", "/cluster/snapshot"))
  const seconds = (performance.now() - since) / 1000
  const pauses = yield* probe.pauses
  if (status !== 200) return yield* Effect.die(new Error(`no snapshot: ${JSON.stringify(body)}`))
  yield* Console.error(
    `snapshot took ${seconds.toFixed(2)} s, longest pause ${pauses.maxMs.toFixed(1)} ms, longest GC ${
      pauses.collectorMaxMs.toFixed(1)
    } ms`
  )
  return { bytes: Number(body["bytes"]), seconds, pausesBefore, pauses }
})

const quietMillis = 3_000

/** Makes a follower take a snapshot, then restarts that follower. */
const restart = Effect.fnUntraced(
  function*({ followers: [follower], leader, probeOf }: RunningCluster, directory: string) {
    if (follower === undefined) return yield* Effect.die(new Error("there is no follower"))
    yield* Effect.orDie(follower.request("POST", "/cluster/snapshot"))
    const { commitIndex } = yield* Effect.orDie(leader.status)
    yield* follower.kill("SIGKILL")
    const restart = yield* NodeProbe.start(follower, commitIndex)
    yield* follower.kill("SIGKILL")
    const path = join(directory, "restart-snapshot.cpuprofile")
    yield* probeOf(follower).profilingStart(path, NodeProbe.start(follower, commitIndex))
    return { restart, restartProfile: read(path) }
  }
)
