/**
 * Enforces each account's acquire rate limit on this node, using a token bucket that allows a burst of one second.
 */
import { type Account, accountsMax } from "../../access/AccessState.ts"
import { overloaded } from "../../api/OverloadLimits.ts"
import type { Overloaded } from "../../api/Problems.ts"

interface Bucket {
  tokens: number
  at: number
}

export class RateLimiter {
  readonly #byAccount = new Map<string, Bucket>()
  readonly #now: () => number

  /** `now` returns the current time in milliseconds. */
  constructor(now: () => number) {
    this.#now = now
  }

  /**
   * Counts one acquire against the account's rate limit. Returns an error if the limit is exceeded, and otherwise null.
   */
  take({ limits, name }: Account): Overloaded | null {
    const max = limits?.rate
    if (max === undefined) return null
    const now = this.#now()
    // An evicted account starts again with a full bucket.
    if (this.#byAccount.size >= accountsMax && !this.#byAccount.has(name)) this.#byAccount.clear()
    const bucket = this.#byAccount.get(name) ?? { tokens: max, at: now }
    this.#byAccount.set(name, bucket)
    bucket.tokens = Math.min(max, bucket.tokens + Math.max(0, now - bucket.at) * max / 1_000)
    bucket.at = now
    if (bucket.tokens < 1) return overloaded("account", detailOf(name, max))
    bucket.tokens -= 1
    return null
  }

  /** Returns the tokens of acquires that were not executed. The next `take` limits the total. */
  refund({ name }: Account, count: number): void {
    const bucket = this.#byAccount.get(name)
    if (bucket !== undefined) bucket.tokens += count
  }
}

const detailOf = (account: string, max: number): string =>
  `${account} has reached its rate limit of ${max} acquires per second on each node. ` +
  `To raise it: holdfast key set-permissions ${account} PERMISSION… --rate N`
