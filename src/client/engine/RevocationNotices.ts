/**
 * The revocation notices of one session, from the latest renewal response. The notices also apply to a grant that
 * arrives after that response, because the renewal did not extend the revoked grant.
 */
import type { Notice } from "../../api/rpc/StreamProtocol.ts"
import type { Handle } from "./Handle.ts"

export class RevocationNotices {
  /** Maps the token of each revoked but unreleased grant to the function that acknowledges the revocation. */
  readonly #acknowledgments = new Map<number, () => void>()
  #latest: ReadonlyArray<Notice> = []
  #sentAt = 0

  /** Processes the revocation notices in the response to a renewal that was sent at `sentAt`. */
  receive(notices: ReadonlyArray<Notice>, sentAt: number, handles: Iterable<Handle>): void {
    // The lease counts from the newest renewal, whose response may have overtaken this one.
    if (sentAt >= this.#sentAt) {
      this.#latest = notices
      this.#sentAt = sentAt
    }
    for (const { endsInMs, token } of notices) if (endsInMs === 0) this.#acknowledge(token)
    if (notices.length > 0) deliver(notices, sentAt, handles)
  }

  deliverTo(handle: Handle): void {
    if (this.#latest.length > 0) deliver(this.#latest, this.#sentAt, [handle])
  }

  /**
   * Records that a grant was lost to a force-release. The cluster repeats the revocation notice until a release
   * acknowledges it, and ends a session that has too many unacknowledged notices. Applications need not release lost
   * locks, so the client calls `acknowledge` itself when the notice is repeated.
   */
  revoked(token: number, acknowledge: () => void): void {
    this.#acknowledgments.set(token, acknowledge)
  }

  released(token: number): void {
    this.#acknowledgments.delete(token)
  }

  #acknowledge(token: number): void {
    const acknowledge = this.#acknowledgments.get(token)
    this.#acknowledgments.delete(token)
    acknowledge?.()
  }
}

/** Records all notices before it calls any listener, which may read another lock of the extended lease. */
const deliver = (notices: ReadonlyArray<Notice>, sentAt: number, handles: Iterable<Handle>): void => {
  const notified = [...handles].filter((handle) => {
    const notice = notices.find(({ token }) => token === handle.grant.token)
    if (notice !== undefined) handle.notify(notice, sentAt)
    return notice !== undefined
  })
  for (const handle of notified) handle.announceNotice()
}
