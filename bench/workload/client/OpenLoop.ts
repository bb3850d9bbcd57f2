/**
 * The open-loop load: cycles start on a schedule, like those of independent clients. Latency is measured from the
 * scheduled start, so a stall of the cluster or of this process counts for every cycle that it delays (avoiding
 * coordinated omission). Acquires that never complete count as failures.
 */
import { Effect } from "effect"
import type { Client } from "../../../src/client/engine/Client.ts"
import { nowMillis } from "../../../test/support/Now.ts"
import { type Open, warmUpMillis } from "../Workload.ts"
import * as Cycle from "./Cycle.ts"
import { CycleStats } from "./CycleStats.ts"
import * as Pacer from "./Pacer.ts"

export const run = Effect.fnUntraced(function*(client: Client["Service"], { perSecond, seconds }: Open) {
  const stats = new CycleStats()
  const free: Array<string> = []
  // Lock names created, cycles in flight, and measured acquires in flight.
  const now = { made: 0, inFlight: 0, counted: 0 }
  const begin = (dueAt: number, isCounted: boolean): void => {
    if (now.inFlight >= inFlightMax) return isCounted ? stats.failed() : undefined
    const name = free.pop() ?? `bench/${process.pid}/open/${now.made++}`
    now.inFlight++
    if (isCounted) now.counted++
    const ended = () => {
      now.inFlight--
      free.push(name)
    }
    Cycle.begin(client, name, {
      granted: () => {
        if (!isCounted) return
        now.counted--
        stats.acquiredLate(nowMillis() - dueAt)
      },
      released: () => {
        stats.ended()
        ended()
      },
      refused: () => {
        if (isCounted) {
          now.counted--
          stats.failed()
        }
        ended()
      }
    })
  }
  const [from, until] = [nowMillis() + warmUpMillis, nowMillis() + warmUpMillis + seconds * 1000]
  const paced = Pacer.follow({ perSecond, until }, (dueAt, count) => {
    for (let left = count; left > 0; left--) begin(dueAt, dueAt >= from)
  })
  const start = Effect.andThen(Effect.sleep(warmUpMillis), Effect.sync(() => stats.start()))
  yield* Effect.all([paced, start], { concurrency: 2 })
  stats.stop()
  for (let waited = 0; now.inFlight > 0 && waited < endMillisMax; waited += 10) yield* Effect.sleep(10)
  for (; now.counted > 0; now.counted--) stats.failed()
  return stats.figures
})

/**
 * The limit of cycles in flight, which exceeds what a cluster accepts from one client. Further cycles count as
 * failures.
 */
const inFlightMax = 20_000

/** The time allowed for the last cycles to complete. */
const endMillisMax = 10_000
