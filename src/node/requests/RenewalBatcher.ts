/**
 * Batches session renewals under load, to reduce the number of log entries and main-loop iterations. A batch is
 * submitted when it is due (`RenewalPace.ts`), or earlier if any other request arrives.
 */
import { Clock, Effect, type Scope } from "effect"
import * as Timer from "../../time/Timer.ts"
import type { Pending } from "./PendingRequests.ts"
import { isRenewal, type Leases, RenewalPace, UnpacedMax } from "./RenewalPace.ts"

type Submit = (pending: Pending) => void

/** Delays a renewal until its batch is due. Passes each request to `submit` exactly once, and in order. */
export const make = Effect.fnUntraced(function*(
  leases: Leases,
  submit: Submit,
  isWindowFull?: () => boolean
): Effect.fn.Return<Submit, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const pace = new RenewalPace(() => Timer.monotonicMillis(clock), leases, yield* UnpacedMax, isWindowFull)
  let waiting: Array<Pending> = []

  const flush = (): void => {
    if (waiting.length === 0) return
    const batch = waiting
    waiting = []
    pace.clear()
    timer.set(null)
    for (const pending of batch) submit(pending)
  }
  const flushDue = (): void => {
    pace.take()
    flush()
  }
  const timer: Timer.Timer = yield* Timer.make(Effect.sync(flushDue))

  return (pending) => {
    if (!isRenewal(pending)) {
      flush()
      return submit(pending)
    }
    waiting.push(pending)
    pace.add(pending)
    if (pace.isDue()) flushDue()
    else timer.set(pace.dueAtMillis)
  }
})
