/** Records the waits, holds and losses of locks with OpenTelemetry. */
import { metrics } from "@opentelemetry/api"
import { LockLost, type Work, type WorkOptions } from "holdfast/promise"
import { locks } from "../locks.ts"

const meter = metrics.getMeter("locks")
// From 1 ms to 19 hours. The default buckets end at 10 seconds, which is too low for jobs.
const advice = { explicitBucketBoundaries: Array.from({ length: 14 }, (_, power) => 4 ** power) }
const waits = meter.createHistogram("lock.wait.duration", { unit: "ms", advice })
const holds = meter.createHistogram("lock.hold.duration", { unit: "ms", advice })
const losses = meter.createCounter("lock.losses")

export const withLock = async <A>(name: string, options: WorkOptions, work: Work<A>): Promise<A> => {
  const [prefix] = name.split(/[/:]/) // Whole names would create too many time series.
  const requestedAt = performance.now()
  let grantedAt: number | undefined
  try {
    return await locks.withLock(name, options, (held) => {
      grantedAt = performance.now()
      waits.record(grantedAt - requestedAt, { prefix, granted: true })
      return work(held)
    })
  } catch (error) {
    // Closing the client is a shutdown, and not a loss.
    const isLost = error instanceof LockLost && error.lock === name && error.reason !== "closed"
    if (isLost) losses.add(1, { prefix, reason: error.reason })
    throw error
  } finally {
    if (grantedAt === undefined) waits.record(performance.now() - requestedAt, { prefix, granted: false })
    else holds.record(performance.now() - grantedAt, { prefix })
  }
}
