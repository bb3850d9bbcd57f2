/**
 * Sentences that say who holds a lock, for a caller that does not get it.
 */
import { Duration } from "effect"
import type { Deadlock, LockHeld, ModeConflict } from "../api/Problems.ts"
import type { Wish } from "../api/rpc/Conversation.ts"

type Held = Pick<LockHeld, "holders" | "queueLength" | "lockDelayLeftMs">

/**
 * `"report" is held by ann@web1 pid 2271 (token 7), and 2 wait for it`; or `"report" is kept for another 59m, after the
 * work of ann@web1 pid 2271 (token 7)`.
 */
export const heldMessage = (lock: string, held: Held): string => {
  const { queueLength } = held
  const who = `${JSON.stringify(lock)} is ${howHeld(held)}`
  return queueLength === 0 ? who : `${who}, and ${queueLength} ${queueLength === 1 ? "waits" : "wait"} for it`
}

const howHeld = ({ holders: [first, ...others], lockDelayLeftMs }: Held): string => {
  if (first !== undefined) {
    const who = `${first.label || "a holder without a label"} (token ${first.token})`
    if (others.length > 0) return `held by ${who} and ${others.length} more`
    return first.kept ? `kept for another ${secondsOf(first.expiresInMs)}, after the work of ${who}` : `held by ${who}`
  }
  if (lockDelayLeftMs === 0) return "held"
  return `held back for ${secondsOf(lockDelayLeftMs)}, after a holder that was lost or a restore from a backup`
}

const secondsOf = (millis: number): string => Duration.format(Duration.seconds(Math.ceil(millis / 1000)))

/** `nobody holds "report" with token 7; nothing was taken back`. */
export const notHeldMessage = (lock: string, token: number | undefined): string =>
  `nobody holds ${JSON.stringify(lock)}${token === undefined ? "" : ` with token ${token}`}; nothing was taken back`

/** `"pool" has 3 permits, and this acquire gives it 4`. */
export const modeConflictMessage = (
  lock: string,
  present: Pick<ModeConflict, "mode" | "permits">,
  { mode = "exclusive", permits = 1 }: Wish
): string =>
  present.permits === permits
    ? `this owner uses ${JSON.stringify(lock)} as ${present.mode}, and this acquire wants it ${mode}`
    : `${JSON.stringify(lock)} has ${countOf(present.permits)}, and this acquire gives it ${permits}`

const countOf = (permits: number): string => permits === 1 ? "1 permit" : `${permits} permits`

/** `"b" cannot be granted, because all wait for each other: "b" is held by web1, "a" is held by web2`. */
export const deadlockMessage = (lock: string, circle: Deadlock["circle"]): string => {
  const steps = circle.map(({ label, name, token }) =>
    `${name === null ? "another lock" : JSON.stringify(name)} is ${token === null ? "waited for" : "held"} by ${
      label === null ? "somebody" : label || "a holder without a label"
    }`
  )
  return `${JSON.stringify(lock)} cannot be granted, because all wait for each other: ${steps.join(", ")}`
}
