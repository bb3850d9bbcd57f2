/**
 * Batches session renewals under load, to reduce the number of log entries and main-loop iterations.
 *
 * A token bucket lets a few renewals through immediately. The rest wait briefly and are submitted together, or earlier
 * if any other request arrives. The delay is harmless: a client renews long before its lease expires, and the renewed
 * lease starts at the timestamp of its log entry.
 */
import { Clock, Context, Effect, type Scope } from "effect"
import * as Timer from "../../time/Timer.ts"
import type { Pending } from "./PendingRequests.ts"

export interface RenewalBatcher {
  /** Submits a request immediately, unless it is a renewal and the token bucket is empty. */
  readonly offer: (pending: Pending) => void
}

/** The interval between batches of renewals. The shortest lease is 40 times as long. */
export const paceMillis = 25

/** The number of renewals that are submitted immediately before batching begins. Only the simulator overrides it. */
export const unpacedMax = 10
export const UnpacedMax = Context.Reference<number>("node/requests/UnpacedMax", { defaultValue: () => unpacedMax })

/** A token bucket that gains one token per interval. */
export class RenewalPace {
  readonly #now: () => number
  readonly #tokensMax: number
  #emptyAtMillis = -Infinity

  constructor(now: () => number, tokensMax = unpacedMax) {
    this.#now = now
    this.#tokensMax = tokensMax
  }

  /** When the bucket has a token. This is at most one interval away. */
  get nextAtMillis(): number {
    return this.#emptyAtMillis + paceMillis
  }

  hasToken(): boolean {
    return this.nextAtMillis <= this.#now()
  }

  /** Takes a token, or the fraction of a token that the bucket has. */
  take(): void {
    const now = this.#now()
    this.#emptyAtMillis = Math.min(now, Math.max(this.nextAtMillis, now - (this.#tokensMax - 1) * paceMillis))
  }
}

/** Passes each request to `submit` exactly once, in the order offered. */
export const make = Effect.fnUntraced(function*(
  submit: (pending: Pending) => void
): Effect.fn.Return<RenewalBatcher, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const pace = new RenewalPace(() => Timer.monotonicMillis(clock), yield* UnpacedMax)
  let waiting: Array<Pending> = []

  const flush = (): void => {
    if (waiting.length === 0) return
    const batch = waiting
    waiting = []
    for (const pending of batch) submit(pending)
  }
  const timer = yield* Timer.make(Effect.sync(() => {
    pace.take()
    flush()
  }))

  const offer = (pending: Pending): void => {
    if (!isRenewal(pending)) {
      if (waiting.length > 0) timer.set(null)
      flush()
      return submit(pending)
    }
    if (waiting.length === 0 && pace.hasToken()) {
      pace.take()
      return submit(pending)
    }
    if (waiting.length === 0) timer.set(pace.nextAtMillis)
    waiting.push(pending)
  }
  return { offer }
})

export const isRenewal = ({ operation }: Pending): boolean =>
  "command" in operation && operation.command._tag === "RenewSession"
