/** What a session and a claim need to know about the handle of a lock. */
import type { AcquireFields, Notice } from "../../api/rpc/StreamProtocol.ts"
import type { LossReason } from "../ClientErrors.ts"

/** Identifies a grant in a release request. */
export interface GrantId {
  readonly name: string
  readonly owner: string
  readonly token: number
}

/** The interface through which a session notifies and releases the handle of one of its locks. */
export interface Handle {
  readonly grant: GrantId & { readonly params: Pick<AcquireFields, "lockDelayMs"> }
  readonly lose: (reason: LossReason) => void
  /** Checks the clock, and reports the lock as lost if it has expired. */
  readonly checkExpiry: () => void
  readonly release: (done: () => void) => void
  /** Records a revocation notice. `sentAt` is the send time of the renewal whose response contained the notice. */
  readonly notify: (notice: Notice, sentAt: number) => void
  /** Calls the listeners of the recorded notice. */
  readonly announceNotice: () => void
}
