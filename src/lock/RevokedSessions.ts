/**
 * Remembers who force-released the sessions that ended most recently, so that a late renewal can report it.
 *
 * This is not replicated state: no rule or reply of the lock table depends on it, and snapshots omit it.
 */
import { type Notice, noticeOf } from "./Claim.ts"
import type { SessionHash } from "./Identifiers.ts"

const sessionsMax = 1_024

export class RevokedSessions {
  readonly #notices = new Map<SessionHash, Notice>()

  add(session: SessionHash, notice: Notice): void {
    this.#notices.set(session, noticeOf(notice))
    if (this.#notices.size > sessionsMax) this.#notices.delete(this.#notices.keys().next().value!)
  }

  get(session: SessionHash): Notice | undefined {
    return this.#notices.get(session)
  }
}
