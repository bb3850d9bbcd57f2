/**
 * Times a series of steps: how long each blocked the thread, and their total CPU time. The longest step is also
 * reported as CPU time without garbage collection, because a heap of this size causes collections with or without a
 * snapshot, and waiting for a CPU depends on the machine.
 */
import { PerformanceObserver } from "node:perf_hooks"
import { setTimeout as sleep } from "node:timers/promises"
import { distribution } from "../lib/Distribution.ts"

interface Span {
  readonly start: number
  readonly millis: number
}

interface Step extends Span {
  readonly cpuMillis: number
}

const collections: Array<Span> = []
const observer = new PerformanceObserver((list) => {
  for (const { duration, startTime } of list.getEntries()) collections.push({ start: startTime, millis: duration })
})

export class StepTimer {
  readonly #steps: Array<Step> = []
  readonly #cpu = process.threadCpuUsage()

  constructor() {
    observer.observe({ entryTypes: ["gc"] })
  }

  do<A>(step: () => A): A {
    const cpu = process.threadCpuUsage()
    const start = performance.now()
    const result = step()
    const millis = performance.now() - start
    const { system, user } = process.threadCpuUsage(cpu)
    this.#steps.push({ start, millis, cpuMillis: (user + system) / 1_000 })
    return result
  }

  async summary(): Promise<string> {
    const { system, user } = process.threadCpuUsage(this.#cpu)
    const cpu = ((user + system) / 1_000).toFixed(0)
    // Garbage collections are reported asynchronously.
    await sleep(20)
    const { count, max, p50, p99 } = distribution(this.#steps.map(({ millis }) => millis))
    const [half, most, longest] = [p50, p99, max].map((millis) => millis.toFixed(2))
    const own = distribution(this.#withoutCollections()).max.toFixed(2)
    const stepsText = `${count} steps, p50 ${half}, p99 ${most}, max ${longest} ms`
    return `${stepsText} (max CPU without garbage collection ${own} ms); ${cpu} ms of CPU`
  }

  #withoutCollections(): ReadonlyArray<number> {
    let next = 0
    return this.#steps.map(({ cpuMillis, millis, start }) => {
      const end = start + millis
      while (next < collections.length && endOf(collections[next]!) <= start) next++
      let own = cpuMillis
      for (let at = next; at < collections.length && collections[at]!.start < end; at++) {
        own -= Math.min(end, endOf(collections[at]!)) - Math.max(start, collections[at]!.start)
      }
      return Math.max(0, own)
    })
  }
}

const endOf = ({ millis, start }: Span): number => start + millis
