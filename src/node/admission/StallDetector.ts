/**
 * Detects stalls, such as a slow sync, whose backlog must not count as the load of renewals (ADR 21). It observes
 * forwarded commands too, because the leader counts them as load, but no reads, which do not wait for the disk.
 */

/** A longer time without a decided command is a stall. */
const stallMillisMin = 1_000

/** Limits how long a stall suspends the rejection of sessions. */
const catchUpMillisMax = 10_000

export class StallDetector {
  readonly #now: () => number
  #commands = 0
  /** When a command was last decided, or started on an idle node. */
  #progressedAtMillis = 0
  #stallEndedAtMillis = -Infinity
  #catchUpEndsAtMillis = -Infinity

  constructor(now: () => number) {
    this.#now = now
  }

  /** Whether a stall has just ended, so that the load includes its backlog. That state lasts as long as the stall. */
  get isCatchingUp(): boolean {
    return this.#now() < this.#catchUpEndsAtMillis
  }

  started(): void {
    if (this.#commands++ === 0) this.#progressedAtMillis = this.#now()
  }

  finished(isDecided: boolean): void {
    this.#commands -= 1
    if (!isDecided) return
    const sinceMillis = this.#progressedAtMillis
    const nowMillis = this.#now()
    this.#progressedAtMillis = nowMillis
    if (nowMillis - sinceMillis <= stallMillisMin) return
    // Consecutive stalls are slow commits, which must not suspend the rejection of sessions indefinitely.
    if (sinceMillis - this.#stallEndedAtMillis > stallMillisMin) {
      const endsAtMillis = nowMillis + Math.min(nowMillis - sinceMillis, catchUpMillisMax)
      this.#catchUpEndsAtMillis = Math.max(this.#catchUpEndsAtMillis, endsAtMillis)
    }
    this.#stallEndedAtMillis = nowMillis
  }
}
