/**
 * Error details that explain why a lock was not granted.
 */
import { Duration } from "effect"
import type { Deadlock, LockHeld, ModeConflict } from "../api/Problems.ts"
import type { AcquireFields } from "../api/rpc/StreamProtocol.ts"

type Held = Pick<LockHeld, "holders" | "queueLength" | "lockDelayLeftMs">

/**
 * Describes who holds a lock, for example `"report" is held by ann@web1 pid 2271 (token 7), with 2 waiters` or
 * `"report" is kept for another 59m, after the work of ann@web1 pid 2271 (token 7)`.
 */
export const heldMessage = (lock: string, held: Held): string => {
  const { queueLength } = held
  const status = `${JSON.stringify(lock)} is ${describeHolders(held)}`
  return queueLength === 0 ? status : `${status}, with ${queueLength} ${queueLength === 1 ? "waiter" : "waiters"}`
}

const describeHolders = ({ holders: [first, ...others], lockDelayLeftMs }: Held): string => {
  if (first !== undefined) {
    const holder = `${first.label || "an unlabeled holder"} (token ${first.token})`
    if (others.length > 0) return `held by ${holder} and ${others.length} more`
    if (!first.kept) return `held by ${holder}`
    return `kept for another ${secondsOf(first.expiresInMs)}, after the work of ${holder}`
  }
  if (lockDelayLeftMs === 0) return "held"
  return `in lock-delay for ${secondsOf(lockDelayLeftMs)}, after an expired holder or a restore from a backup`
}

const secondsOf = (millis: number): string => Duration.format(Duration.seconds(Math.ceil(millis / 1000)))

/** Describes a failed force-release, for example `nobody holds "report" with token 7; nothing was released`. */
export const notHeldMessage = (lock: string, token: number | undefined): string =>
  `nobody holds ${JSON.stringify(lock)}${token === undefined ? "" : ` with token ${token}`}; nothing was released`

/** Describes a mode or permit conflict, for example `"pool" has 3 permits, but this acquire specifies 4`. */
export const modeConflictMessage = (
  lock: string,
  current: Pick<ModeConflict, "mode" | "permits">,
  { mode = "exclusive", permits = 1 }: AcquireFields
): string =>
  current.permits === permits
    ? `this owner uses ${JSON.stringify(lock)} as ${current.mode}, but this acquire requests ${mode}`
    : `${JSON.stringify(lock)} has ${countOf(current.permits)}, but this acquire specifies ${permits}`

const countOf = (permits: number): string => permits === 1 ? "1 permit" : `${permits} permits`

/** Follows `deadlockMessage` if the caller waits for a lock that it holds. */
export const reentrantHint =
  ". The caller holds this lock itself: to enter it again in the same mode, pass `reentrant: true` to `withLock`"

/** Describes a deadlock by listing the holder of each lock in the cycle: `"b" is held by web1, "a" is held by web2`. */
export const deadlockMessage = (lock: string, circle: Deadlock["circle"]): string => {
  const steps = circle.map(({ label, name, token }) =>
    `${name === null ? "another lock" : JSON.stringify(name)} is ${token === null ? "awaited" : "held"} by ${
      label === null ? "another client" : label || "an unlabeled holder"
    }`
  )
  return `${JSON.stringify(lock)} cannot be granted because of a deadlock: ${steps.join(", ")}`
}
