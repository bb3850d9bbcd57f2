/**
 * Counts and logs the requests that the Redis and etcd ports reject. Some client libraries discard errors or report
 * them as "the lock is held", so the node's rate-limited log may be the only place that shows the cause.
 */
import { Clock, Effect, FiberSet } from "effect"
import { countRejection } from "./metrics/TrafficCounters.ts"

export interface Rejection {
  /** The name of the rejected command or call, such as `SET`. Used as a metric label. */
  readonly request: string
  /** A short, fixed name for the cause, such as `ttl`. */
  readonly reason: string
  /** The error that the client receives. */
  readonly message: string
  /** The client's address. */
  readonly from: string
}

const windowMillis = 60_000

/** The maximum number of log lines per minute. Needed because clients can send arbitrary request names. */
const linesPerWindowMax = 20

const loggedLengthMax = 400

/**
 * Returns a function that logs each combination of request name and reason at most once per minute. The `suppressed`
 * field counts the rejections since the previous log line.
 */
export const makeRejectionLog = Effect.fnUntraced(function*(port: "Redis" | "etcd", counts: Map<string, number>) {
  const clock = yield* Clock.Clock
  const run = yield* FiberSet.makeRuntime()
  const logged = new Set<string>()
  let windowEnd = -Infinity
  let suppressed = 0

  return ({ from, message, reason, request }: Rejection): void => {
    countRejection(counts, request)
    const now = Number(clock.monotonicTimeNanosUnsafe() / 1_000_000n)
    if (now >= windowEnd) {
      logged.clear()
      windowEnd = now + windowMillis
    }
    const kind = `${printable(request)} ${reason}`
    if (logged.has(kind) || logged.size === linesPerWindowMax) {
      suppressed += 1
      return
    }
    logged.add(kind)
    const fields = { port, request: printable(request), reason, error: printable(message), from, suppressed }
    suppressed = 0
    run(Effect.annotateLogs(Effect.logWarning("Rejected a request: see the error for the cause"), fields))
  }
})

const printable = (text: string): string => text.slice(0, loggedLengthMax).replaceAll(/\p{Cc}/gu, "?")

/**
 * Returns the error message for a Redis or etcd client. For `OutcomeUnknown`, the advice differs from the HTTP API's,
 * because these clients cannot retry with a sequence number.
 */
export const portMessage = ({ _tag, detail }: { readonly _tag: string; readonly detail: string }): string =>
  _tag === "OutcomeUnknown" ? "The request may or may not have taken effect. Read the lock to find out." : detail
