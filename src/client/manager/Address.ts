/**
 * What the connection manager knows about one address, and the evidence on which it selects plain HTTP there.
 */
import { clamp, constants, never } from "./Constants.ts"
import type { Failure } from "./Events.ts"

export class Address {
  readonly name: string
  /** A random sort key, which spreads clients over the nodes. */
  readonly rank: number
  /** The node that the address reached last. */
  node = ""
  /** Orders the addresses by their last dial or failure; 0 if there was none. */
  usedAt = 0
  hasStreamed = false
  httpUntil = -never
  /** The ID of the probe that succeeded while streams were failing, or 0. */
  probeId = 0
  probeMillis = 0
  wasProbedLast = false
  #failures = 0
  #failingSince = never

  constructor(name: string, rank: number) {
    this.name = name
    this.rank = rank
  }

  get keepsFailing(): boolean {
    return this.#failures >= (this.hasStreamed ? 2 : 1)
  }

  clearEvidence(): void {
    this.#failures = this.probeId = 0
    this.#failingSince = never
    this.httpUntil = -never
  }

  /** Whether a probe succeeded before this dial began. An earlier dial may have failed because of an outage. */
  servedHttpBefore(id: number): boolean {
    return this.probeId > 0 && id > this.probeId
  }

  /** Records the failure of a stream, and returns whether the address must now use HTTP. */
  recordFailure(now: number, id: number, failure: Failure, confirmMillis: number): boolean {
    if (failure === "unreachable") {
      this.clearEvidence()
      return false
    }
    // Over HTTP, each request receives the node's own rejection.
    if (failure === "unauthenticated") return true
    this.#failures += 1
    this.#failingSince = Math.min(this.#failingSince, now)
    if (!this.hasStreamed) return failure === "refused" || this.servedHttpBefore(id)
    return this.servedHttpBefore(id) && now - this.#failingSince >= confirmMillis
  }

  /** Selects HTTP for twice as long as streams have been failing, so that a brief rejection has a brief effect. */
  useHttp(now: number): void {
    this.httpUntil = now + clamp(2 * (now - this.#failingSince), constants.stableMillis, constants.httpMillisMax)
  }
}
