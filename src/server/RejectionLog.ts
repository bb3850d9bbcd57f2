/**
 * Makes the rejections of the Redis and etcd ports visible. Some client libraries report an error as "the lock is held"
 * or discard it, so the node counts every rejection and logs it at a limited rate.
 */
import { Clock, Effect, FiberSet } from "effect"
import { countRefusal } from "./metrics/Traffic.ts"

export interface Rejection {
  /** The command or call, such as `SET`. It becomes a metric label. */
  readonly request: string
  /** A short, fixed name for the cause, such as `ttl`. */
  readonly reason: string
  /** The error that the client receives. */
  readonly message: string
  /** The client's address. */
  readonly from: string
}

const windowMillis = 60_000

/** Clients choose request names, so the number of lines in one window needs its own limit. */
const linesPerWindowMax = 20

const loggedLengthMax = 400

/** Logs each request and reason once a minute. `suppressed` counts the rejections since the previous line. */
export const makeRejectionLog = Effect.fnUntraced(function*(port: "Redis" | "etcd", counts: Map<string, number>) {
  const clock = yield* Clock.Clock
  const run = yield* FiberSet.makeRuntime()
  const logged = new Set<string>()
  let windowEnd = -Infinity
  let suppressed = 0

  return ({ from, message, reason, request }: Rejection): void => {
    countRefusal(counts, request)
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
    const facts = { port, request: printable(request), reason, error: printable(message), from, suppressed }
    suppressed = 0
    run(Effect.annotateLogs(Effect.logWarning("Rejected a request: see the error for the cause"), facts))
  }
})

const printable = (text: string): string => text.slice(0, loggedLengthMax).replaceAll(/\p{Cc}/gu, "?")

/** Describes a problem for clients of these ports, which have no `seq` to retry with. */
export const portMessage = ({ _tag, detail }: { readonly _tag: string; readonly detail: string }): string =>
  _tag === "OutcomeUnknown" ? "The request may or may not have taken effect. Read the lock to find out." : detail
