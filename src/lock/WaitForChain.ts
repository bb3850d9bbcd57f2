/**
 * Follows the wait-for chain from a lock's holder to the client that ultimately blocks that holder.
 *
 * An acquire may declare which locks its caller holds while it waits, and the chain follows these declarations. Without
 * a declaration, the chain follows a waiting acquire in the holder's session. That fallback is skipped for a session
 * with many grants and waiters, because unrelated jobs must be sharing such a session.
 */
import { Schema } from "effect"
import type { Claim } from "./Claim.ts"
import { Count, LockName, Owner } from "./Identifiers.ts"
import type { Lock } from "./Lock.ts"
import type { LockState } from "./LockState.ts"

/** One step of a wait-for chain: the lock that the previous holder is waiting for, and that lock's holder. */
export const WaitingStep = Schema.Struct({
  name: LockName,
  /** The waiter's queue position. Absent if the position is beyond 1,000. */
  position: Schema.optionalKey(Count),
  /** The label and owner of the lock's holder. Both are absent if the lock has no holder. */
  label: Schema.optionalKey(Schema.String),
  owner: Schema.optionalKey(Owner)
})
export type WaitingStep = typeof WaitingStep.Type

/**
 * Returns the chain of locks that a lock's holder is waiting for, or an empty list if the holder is not waiting. If the
 * chain is a cycle, the result goes around the cycle once.
 */
export const waitingOn = (state: LockState, from: Lock): ReadonlyArray<WaitingStep> => {
  const steps: Array<WaitingStep> = []
  const seen = new Set([from])
  for (let lock = from; steps.length < stepsMax;) {
    const waiter = blockingWaitOf(state, lock)
    if (waiter === undefined || seen.has(waiter.lock)) return steps
    lock = waiter.lock
    seen.add(lock)
    steps.push({ name: lock.name, ...positionOf(waiter), ...holderOf(lock) })
  }
  return steps
}

/**
 * Returns an acquire in which one of this lock's holders is waiting for another lock. Semaphores are ignored, because a
 * semaphore becomes available as soon as any of its holders releases a permit.
 */
const blockingWaitOf = (state: LockState, { first, firstWaiting, permits }: Lock): Claim | undefined => {
  if (permits > 1) return undefined
  let scanned = 0
  for (let claim = first; claim !== firstWaiting && scanned < scanMax; claim = claim!.next) {
    const waiter = claim!.phase === "held" ? waitOf(state, claim!) : undefined
    if (waiter !== undefined) return waiter
    scanned++
  }
  return undefined
}

const waitOf = (state: LockState, holder: Claim): Claim | undefined => {
  const [declared] = state.waitFor.of(holder)
  if (declared !== undefined) return declared
  const { firstClaim, holds, waits } = holder.session
  if (waits === 0 || holds + waits > scanMax) return undefined
  let claim = firstClaim
  while (claim !== undefined && claim.phase !== "waiting") claim = claim.nextOfSession
  return claim
}

const positionOf = (waiter: Claim): Pick<WaitingStep, "position"> => {
  let position = 1
  for (let before = waiter.previous; before?.phase === "waiting"; before = before.previous) {
    if (++position > positionMax) return {}
  }
  return { position }
}

const holderOf = ({ first, firstWaiting }: Lock): Pick<WaitingStep, "label" | "owner"> =>
  first === undefined || first === firstWaiting || first.phase !== "held"
    ? {}
    : { label: first.session.label, owner: first.owner }

const stepsMax = 16
const scanMax = 64
const positionMax = 1_000
