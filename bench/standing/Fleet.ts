/**
 * Runs a fleet program: one process with many separate clients, each of which holds or awaits one lock.
 *
 * The program's last argument is a `Plan` as JSON, and `HOLDFAST_KEY` is its access key. Ten times per second, the
 * program prints its `Counts` as a line of JSON.
 */
import { Console, Effect, Schema } from "effect"
import { isAlive } from "../../test/support/Holdfast.ts"
import { type Command, start as startProcess } from "../../test/support/Process.ts"

export interface Arrival {
  readonly clients: number
  readonly clientsPerLock: number
  /** The clients that start per second; 0 for no limit. */
  readonly perSecond: number
  /** The maximum number of clients whose acquire is in progress. */
  readonly concurrency: number
  /**
   * If positive, each holder also acquires and releases another free lock at this interval, which is also the deadline
   * of that acquire.
   */
  readonly callSeconds: number
}

export interface Plan extends Arrival {
  readonly urls: ReadonlyArray<string>
  /** The nodes' certificate, as PEM. */
  readonly certificate: string
  /** The prefix of the lock names. */
  readonly prefix: string
  readonly ttlSeconds: number
}

/** The totals of granted locks, of those lost afterward, of successful periodic calls, and of all failed calls. */
const Counts = Schema.Struct({ granted: Schema.Int, lost: Schema.Int, calls: Schema.Int, failed: Schema.Int })
const decodeCounts = Schema.decodeSync(Schema.fromJsonString(Counts))

export const start = Effect.fnUntraced(function*(program: Command, plan: Plan, key: string) {
  let line: string | undefined
  const startedAt = performance.now()
  const { pid, stderr } = yield* startProcess([...program, JSON.stringify(plan)], {
    env: { ...process.env, HOLDFAST_KEY: key },
    onLine: (latest) => line = latest
  })
  const counts = (): typeof Counts.Type => {
    if (!isAlive(pid)) throw new Error(`the fleet program has exited: ${stderr()}`)
    return line === undefined ? { granted: 0, lost: 0, calls: 0, failed: 0 } : decodeCounts(line)
  }
  yield* Effect.addFinalizer(() =>
    line && decodeCounts(line).lost + decodeCounts(line).failed > 0
      ? Console.error(stderr().slice(-4_000))
      : Effect.void
  )
  const seconds = () => (performance.now() - startedAt) / 1_000
  const arrivalSeconds = plan.perSecond === 0 ? 0 : plan.clients / plan.perSecond
  /** The seconds from the start until every lock has been granted. Null a minute after the last arrival. */
  const untilServed = Effect.gen(function*() {
    while (counts().granted < plan.clients / plan.clientsPerLock) {
      if (seconds() > arrivalSeconds + 60) return null
      yield* Effect.sleep(100)
    }
    return seconds()
  })
  return { pid, counts, untilServed }
})
