/**
 * Confirms that an idle session still has its connection. A copy of the process, as in a cloned machine, has lost that
 * connection, and must not share the session with the original. Acquires therefore wait for a pong.
 *
 * The first acquire is sent together with the ping, so that an occasional lock takes one round trip. If the check
 * fails, the session is dropped, and the acquire is withdrawn instead of resent. That withdrawal cannot end the grant
 * of another copy: all copies use the same sequence number with different owners, and the cluster accepts only the
 * first. Copies would share an explicit owner, so such an acquire waits for the pong too.
 */
import type { Channel } from "./Channel.ts"
import type { PendingCalls } from "./PendingCalls.ts"

export class ConnectionCheck {
  /** Whether a copy of the process has used a sequence number of the session, and may have left a grant in it. */
  hasFoundCopy = false
  readonly #calls: PendingCalls
  readonly #onPassed: () => void
  /** The connection that is being checked. */
  #channel: Channel | null = null
  #firstSeq: number | null = null

  constructor(calls: PendingCalls, onPassed: () => void) {
    this.#calls = calls
    this.#onPassed = onPassed
  }

  get isPending(): boolean {
    return this.#channel !== null
  }

  /** `firstSeq` identifies the acquire that need not wait, if any. Only a stream can be checked. */
  start(firstSeq: number | null, deadline: number): void {
    const { active } = this.#calls
    if (this.isPending || active?.isStream !== true) return
    this.#channel = active
    this.#firstSeq = firstSeq
    this.#calls.submit({
      session: null,
      operation: (id) => ({ _tag: "Ping", id }),
      deadline,
      isBlocking: false,
      kind: "ping",
      settle: () => this.pass()
    })
  }

  isFirst(seq: number): boolean {
    return seq === this.#firstSeq
  }

  /** Whether the acquire may be sent on the active connection. */
  allows(seq: number): boolean {
    return !this.isPending || (this.isFirst(seq) && this.#channel === this.#calls.active)
  }

  /** Called for the pong, and for the response to the first acquire, which may overtake it. */
  pass(): void {
    if (!this.isPending) return
    this.#channel = null
    this.#onPassed()
  }
}
