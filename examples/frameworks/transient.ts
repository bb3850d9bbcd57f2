/** Recognizes the errors after which an acquire is worth retrying. */
import * as Holdfast from "holdfast/promise"

const { LockHeld, NoLeader, OutcomeUnknown, Overloaded, SessionExpired, Unavailable, WaitTimeout } = Holdfast
const transient = [LockHeld, NoLeader, OutcomeUnknown, Overloaded, SessionExpired, Unavailable, WaitTimeout]

/** Whether an acquire failed because of contention, overload or an outage, and may succeed later. */
export const isTransient = (error: unknown): boolean => transient.some((type) => error instanceof type)
