/**
 * Follows the wait-for chain from a lock's holder to the client that ultimately blocks it.
 *
 * An acquire may declare which locks its caller keeps. If none does, a waiting acquire of the same session is used,
 * unless the session has so many claims that it must be shared by unrelated jobs.
 */
import { Schema } from "effect"
import type { Claim } from "./Claim.ts"
import { Count, LockName, Owner } from "./Identifiers.ts"
import type { Lock } from "./Lock.ts"
import type { LockState } from "./LockState.ts"

/** The previous holder in the chain waits for this lock, which the named client holds. */
export const WaitingStep = Schema.Struct({
  name: LockName,
  /** The waiter's queue position; absent if it is far back. */
  position: Schema.optionalKey(Count),
  /** Both are absent while the lock has no holder. */
  label: Schema.optionalKey(Schema.String),
  owner: Schema.optionalKey(Owner)
})
export type WaitingStep = typeof WaitingStep.Type

/** Returns an empty list if the holder is not waiting. A cycle is traversed once. */
export const waitingOn = (state: LockState, from: Lock): ReadonlyArray<WaitingStep> => {
  const steps: Array<WaitingStep> = []
  const seen = new Set([from])
  for (let lock = from; steps.length < stepsMax;) {
    const waiter = heldUpBy(state, lock)
    if (waiter === undefined || seen.has(waiter.lock)) return steps
    lock = waiter.lock
    seen.add(lock)
    steps.push({ name: lock.name, ...positionOf(waiter), ...holderOf(lock) })
  }
  return steps
}

/** Ignores semaphores, which become available as soon as any holder releases a permit. */
const heldUpBy = (state: LockState, { first, firstWaiting, permits }: Lock): Claim | undefined => {
  if (permits > 1) return undefined
  let looked = 0
  for (let claim = first; claim !== firstWaiting && looked < lookedAtMax; claim = claim!.next) {
    const waiter = claim!.phase === "held" ? waitOf(state, claim!) : undefined
    if (waiter !== undefined) return waiter
    looked++
  }
  return undefined
}

const waitOf = (state: LockState, holder: Claim): Claim | undefined => {
  const [told] = state.keeping.of(holder)
  if (told !== undefined) return told
  const { firstClaim, holds, waits } = holder.session
  if (waits === 0 || holds + waits > lookedAtMax) return undefined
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
const lookedAtMax = 64
const positionMax = 1_000
