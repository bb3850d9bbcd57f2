/**
 * Measures a cluster with many waiters: their effect on other clients, and the handoff rate when each waiter releases
 * immediately.
 */
import { Console, Effect } from "effect"
import * as Cluster from "../../test/support/Cluster.ts"
import * as NodeProbe from "../../test/support/NodeProbe.ts"
import { until } from "../../test/support/Until.ts"
import * as Flags from "../lib/Flags.ts"
import { spread } from "../lib/Measured.ts"
import * as Workload from "../workload/Workload.ts"
import * as BatchClient from "./BatchClient.ts"
import { WaitQueues } from "./WaitQueues.ts"

export interface Options {
  readonly waiters: number
  readonly locks: number
  readonly sessions: number
  readonly seconds: number
  readonly rounds: number
}

export interface Results extends Options {
  readonly queueSeconds: number
  readonly residentBytes: number
  /** The throughput of 32 workers on other locks, measured without and with the queued waiters. */
  readonly before: ReadonlyArray<Workload.Run>
  readonly withWaiters: ReadonlyArray<Workload.Run>
  readonly handOversPerSecond: number
}

export const measure = Effect.fnUntraced(function*(options: Options) {
  const nodes = yield* Cluster.make([1, 2, 3].map(() => Cluster.loopback))
  const { leader } = yield* Cluster.caughtUp(nodes)
  const [address = ""] = Cluster.addressesOf([leader])
  const workload = yield* Workload.make(Cluster.addressesOf(nodes), () => Cluster.pidsOf(nodes))
  yield* Workload.warmUp(workload, 3)
  const runs = Flags.times(
    options.rounds,
    () => workload.run({ workers: 32, seconds: options.seconds, hot: false })
  )
  const before = yield* runs
  const since = performance.now()
  const queue = new WaitQueues(yield* BatchClient.make(address), options)
  yield* queue.fill((count) => {
    const waits = Effect.map(NodeProbe.metric(leader, "lock_waiters"), (waiting) => waiting >= count ? true : null)
    return Effect.asVoid(Effect.orDie(until(`${count} waiters are queued`, waits, 120_000)))
  })
  const queueSeconds = (performance.now() - since) / 1000
  yield* Console.error(`${options.waiters} waiters queued in ${queueSeconds.toFixed(1)} s`)
  const withWaiters = yield* runs
  const residentBytes = NodeProbe.residentBytes(leader)
  const handOversPerSecond = yield* queue.drain
  yield* Console.error(
    `${median(withWaiters)} cycles/s with waiters, ${median(before)} without; ${
      handOversPerSecond.toFixed(0)
    } handoffs/s`
  )
  return {
    ...options,
    queueSeconds,
    residentBytes,
    before,
    withWaiters,
    handOversPerSecond
  } satisfies Results as Results
}, Effect.scoped)

const median = (runs: ReadonlyArray<Workload.Run>) => spread(runs.map(({ perSecond }) => perSecond)).median.toFixed(0)
