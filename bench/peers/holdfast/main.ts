/**
 * The load generator for Holdfast in the comparison. It uses the public promise API, with one client per connection.
 * Its arguments are the path of the library and the RPC addresses of the nodes, and each IPC message starts a run.
 */
/* oxlint-disable no-await-in-loop -- a worker runs one cycle at a time */
import type * as Holdfast from "../../../src/promise.ts"
import { type Figures, figuresOf, type RunRequest, warmUpMillis } from "../System.ts"

export interface TimedFigures extends Figures {
  /** The cycles per second in each successive period of `windowSeconds`. */
  readonly windows: ReadonlyArray<number>
}

const windowSeconds = 30

const [library, ...nodes] = process.argv.slice(2)
const { createClient }: typeof Holdfast = await import(library!)

const run = async ({ connections, hot, seconds, workers }: RunRequest): Promise<TimedFigures> => {
  const clients = await Promise.all(Array.from({ length: connections }, () => createClient({ nodes })))
  // A client connects and opens its session in the background, which must not fall into the measurement.
  await Promise.all(clients.map((client, at) => client.withLock(`bench/${at}`, () => {})))
  const from = performance.now() + warmUpMillis(connections)
  const until = from + seconds * 1000
  const latencies: Array<number> = []
  const cycles = Array.from({ length: Math.ceil(seconds / windowSeconds) }, () => 0)
  const work = async (client: Holdfast.Client, name: string): Promise<void> => {
    while (performance.now() < until) {
      const start = performance.now()
      const lock = await client.acquire(name)
      const latency = performance.now() - start
      await lock.release()
      const end = performance.now()
      if (end < from || end >= until) continue
      latencies.push(latency)
      cycles[Math.floor((end - from) / 1000 / windowSeconds)]! += 1
    }
  }
  await Promise.all(
    Array.from(
      { length: workers },
      (_, worker) => work(clients[worker % connections]!, `bench/${hot ? "hot" : worker}`)
    )
  )
  await Promise.all(clients.map((client) => client.close()))
  const windows = cycles.map((count, at) => count / Math.min(windowSeconds, seconds - at * windowSeconds))
  return { ...figuresOf(latencies, seconds), windows }
}

process.on("message", (request: RunRequest) => void run(request).then((figures) => process.send?.(figures)))
process.send?.("ready")
