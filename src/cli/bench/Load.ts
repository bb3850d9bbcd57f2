/**
 * The workers of `holdfast bench`, which acquire and release locks as fast as they can. They use callbacks instead of
 * fibers to save CPU, because the benchmark often shares a machine with the cluster.
 */
import { Effect } from "effect"
import { createHistogram, type Histogram } from "node:perf_hooks"
import type { AcquireError } from "../../client/ClientErrors.ts"
import type { Client } from "../../client/engine/Client.ts"

export interface LoadOptions {
  readonly workers: number
  readonly seconds: number
  /** Returns the name of a worker's lock. Workers with the same lock contend for it. */
  readonly lockOf: (worker: number) => string
}

export interface Measured {
  readonly cycles: number
  readonly seconds: number
  readonly errors: number
  /** The error of the last failed acquire. */
  readonly lastError: AcquireError | null
  /** The latencies of the acquires, in microseconds. */
  readonly acquires: Histogram
}

/** The unmeasured start of a run, during which connections open and the JIT compiler warms up. */
const warmUpMillis = 1000

/** How long to wait for in-flight cycles after the measurement. */
const endMillisMax = 10_000

/** How long a worker waits after a failed acquire. */
const backoffMillis = 100

/** Runs the load, with the workers assigned to the clients round-robin. */
export const run = Effect.fnUntraced(function*(
  clients: ReadonlyArray<Client["Service"]>,
  { lockOf, seconds, workers }: LoadOptions
) {
  let phase: "warm-up" | "measured" | "over" = "warm-up"
  let cycles = 0
  let errors = 0
  let lastError: AcquireError | null = null
  const acquires = createHistogram()
  const work = (client: Client["Service"], name: string, ended: () => void) => {
    const request = requestOf(name, client.ttlMillis)
    const cycle = (): void => {
      if (phase === "over") return ended()
      const from = performance.now()
      client.begin(request, {
        granted: (lock) => {
          // Acquires that outlast the measurement count too. Without them, the longest waits would be missing.
          if (phase !== "warm-up") acquires.record(Math.ceil(1000 * (performance.now() - from)) || 1)
          lock.release(() => {
            if (phase === "measured") cycles++
            cycle()
          })
        },
        rejected: (error) => {
          lastError = error
          if (phase === "measured") errors++
          setTimeout(cycle, backoffMillis)
        }
      })
    }
    cycle()
  }
  const ended = Effect.forEach(
    Array.from({ length: workers }, (_, worker) => lockOf(worker)),
    (name, worker) =>
      Effect.callback<void>((resume) => work(clients[worker % clients.length]!, name, () => resume(Effect.void))),
    { concurrency: "unbounded", discard: true }
  )
  const time = Effect.gen(function*() {
    yield* Effect.sleep(warmUpMillis)
    phase = "measured"
    const from = performance.now()
    yield* Effect.sleep(seconds * 1000)
    phase = "over"
    return (performance.now() - from) / 1000
  })
  if (clients.length > 1) yield* connectAll(clients, lockOf)
  const [measuredSeconds] = yield* Effect.all([
    time,
    Effect.timeoutOption(ended, warmUpMillis + seconds * 1000 + endMillisMax)
  ], { concurrency: 2 })
  return { cycles, seconds: measuredSeconds, errors, lastError, acquires } satisfies Measured as Measured
})

/** How many clients connect at once. With more, this process can be so busy that the connection attempts time out. */
const connectingMax = 16

/**
 * Takes one lock on each client, because connecting many clients can take longer than the warm-up. Stops at the first
 * error, which the workers then report.
 */
const connectAll = (clients: ReadonlyArray<Client["Service"]>, lockOf: LoadOptions["lockOf"]): Effect.Effect<void> =>
  Effect.ignore(Effect.forEach(clients, (client, at) =>
    Effect.callback<void, AcquireError>((resume) => {
      client.begin(requestOf(`${lockOf(at)}/${at}`, client.ttlMillis), {
        granted: (lock) => lock.release(() => resume(Effect.void)),
        rejected: (error) => resume(Effect.fail(error))
      })
    }), { concurrency: connectingMax, discard: true }))

/** The acquire request that each worker sends. */
export const requestOf = (name: string, ttlMillis: number) => ({
  name,
  ttlMillis,
  waitMillis: 30_000,
  owner: null,
  params: {}
})
