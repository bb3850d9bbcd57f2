/**
 * The closed-loop load: each worker starts its next cycle as soon as the previous one ends.
 */
import { Effect } from "effect"
import type { Client } from "../../../src/client/engine/Client.ts"
import { type LoadSpec, warmUpMillis } from "../Workload.ts"
import * as Cycle from "./Cycle.ts"
import { CycleStats } from "./CycleStats.ts"

export const run = Effect.fnUntraced(function*(client: Client["Service"], { hot, seconds, workers }: LoadSpec) {
  const stats = new CycleStats()
  let isOver = false
  const work = (name: string, ended: () => void): void => {
    const cycle = (): void => {
      if (isOver) return ended()
      const from = performance.now()
      Cycle.begin(client, name, {
        granted: () => stats.acquired(performance.now() - from),
        released: () => {
          stats.ended()
          cycle()
        },
        refused: () => {
          stats.failed()
          setTimeout(cycle, pauseMillis)
        }
      })
    }
    cycle()
  }
  const ended = Effect.forEach(
    Array.from({ length: workers }, (_, worker) => hot ? "bench/hot" : `bench/${process.pid}/${worker}`),
    (name) => Effect.callback<void>((resume) => work(name, () => resume(Effect.void))),
    { concurrency: "unbounded", discard: true }
  )
  const time = Effect.gen(function*() {
    yield* Effect.sleep(warmUpMillis)
    stats.start()
    yield* Effect.sleep(seconds * 1000)
    stats.stop()
    isOver = true
  })
  yield* Effect.all([time, ended], { concurrency: 2 })
  return stats.figures
})

/** The backoff after a failed acquire. */
const pauseMillis = 100
