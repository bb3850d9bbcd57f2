/**
 * Deadlock detection: whether a waiter can ever be granted its lock without a timeout.
 *
 * The algorithm simulates the future. It assumes that each holder releases its lock, unless that holder is itself
 * blocked on another acquire. Waiters that are still blocked when nothing changes anymore are deadlocked.
 */
import type { CycleStep } from "./Commands.ts"
import { fits } from "./Grants.ts"
import { type Claim, type State, takenOf } from "./State.ts"

/** The wait-for cycle that blocks the waiter, or undefined if the waiter may still be granted the lock. */
export const findCycle = (state: State, waiter: Claim): ReadonlyArray<CycleStep> | undefined => {
  const waiting = [...state.locks.values()].flatMap(({ claims }) => claims).filter(({ phase }) => phase === "waiting")
  let stuck: ReadonlyArray<Claim> = waiting
  for (let before = -1; before !== stuck.length;) {
    before = stuck.length
    const still = stuck
    stuck = still.filter((claim) => blockerOf(claim, still) !== undefined)
  }
  return stuck.includes(waiter) ? walk(waiter, stuck) : undefined
}

/**
 * Finds the holder that permanently blocks a waiter. Scans the queue up to and including this waiter, for a waiter that
 * conflicts with grants that will never be released. Returns the first such waiter and the oldest such grant.
 */
const blockerOf = (claim: Claim, stuck: ReadonlyArray<Claim>) => {
  const { lock } = claim
  const left = takenOf(lock).filter((holder) => isHeldIndefinitely(holder) && keepersOf(holder, stuck).length > 0)
  const queue = lock.claims.filter(({ phase }) => phase === "waiting")
  const blocked = queue.slice(0, queue.indexOf(claim) + 1).find((one) => !fits(lock, left, one))
  return blocked && { blocked, holder: left[0]! }
}

/** Whether the grant can be expected to last until its holder releases it. False during a force-release. */
const isHeldIndefinitely = ({ notice, phase, session: { revocation } }: Claim): boolean =>
  phase === "held" && notice === undefined && revocation === undefined

const keepersOf = ({ lock, token }: Claim, stuck: ReadonlyArray<Claim>): ReadonlyArray<Claim> =>
  stuck.filter(({ holding }) => holding.some((kept) => kept.name === lock.name && kept.token === token))
    .toSorted((one, other) => one.creationOrder - other.creationOrder)

const walk = (waiter: Claim, stuck: ReadonlyArray<Claim>): ReadonlyArray<CycleStep> => {
  const steps: Array<CycleStep> = []
  const begins = new Map<Claim, number>()
  let at = waiter
  while (!begins.has(at)) {
    begins.set(at, steps.length)
    const { blocked, holder } = blockerOf(at, stuck)!
    const { name } = at.lock
    if (blocked !== at) steps.push({ name, label: blocked.session.label, token: null })
    steps.push({ name, label: holder.session.label, token: holder.token })
    at = keepersOf(holder, stuck)[0]!
  }
  return steps.slice(begins.get(at))
}
