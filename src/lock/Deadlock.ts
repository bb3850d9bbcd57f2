/**
 * Deadlock detection: determines whether a waiter can ever be granted its lock without a timeout (see
 * `docs/reference/semantics.md`).
 *
 * The search uses two definitions:
 *
 * - A holder is stuck if it keeps its lock while it waits for another lock, and that wait is stuck.
 * - A waiter is stuck if stuck holders leave too few permits for this waiter, or for a waiter ahead of it.
 *
 * The search starts by assuming that all waiters are stuck. It then repeatedly removes the waiters that could proceed.
 * The remaining waiters are deadlocked (Coffman, Elphick and Shoshani, 1971). A holder is never stuck if it has not
 * declared a wait, or if it is being force-released.
 */
import type { Claim } from "./Claim.ts"
import type { CycleStep } from "./LockReply.ts"

/** Given a lock holder, returns the acquires in which the same caller is waiting for other locks. */
type WaitsOf = (holder: Claim) => ReadonlyArray<Claim>

/** The wait-for cycle that blocks the waiter, or undefined if the waiter may still be granted the lock. */
export const findDeadlock = (waiter: Claim, waitsOf: WaitsOf): ReadonlyArray<CycleStep> | undefined => {
  const stuck = reachable(waiter, waitsOf)
  if (stuck === undefined) return undefined
  for (let before = -1; before !== stuck.size;) {
    before = stuck.size
    for (const claim of stuck) if (findBlocker(claim, waitsOf, stuck) === undefined) stuck.delete(claim)
  }
  return stuck.has(waiter) ? traceCycle(waiter, waitsOf, stuck) : undefined
}

const reachable = (waiter: Claim, waitsOf: WaitsOf): Set<Claim> | undefined => {
  const found = new Set([waiter])
  for (const { lock } of found) {
    for (const holder of unrevokedGrants(lock.first, lock.firstWaiting)) {
      for (const next of waitsOf(holder)) found.add(next)
    }
    if (found.size > scanMax) return undefined
  }
  return found
}

/** The maximum number of waiters that one deadlock check examines. If more are reachable, no deadlock is reported. */
const scanMax = 1_000

/** Yields the grants that last until their holders release them, skipping those that are being force-released. */
function* unrevokedGrants(first: Claim | undefined, end: Claim | undefined): Generator<Claim> {
  for (let claim = first; claim !== end && claim !== undefined; claim = claim.next) {
    if (claim.phase === "held" && claim.notice === undefined && claim.session.revocation === undefined) yield claim
  }
}

interface Blocker {
  /** The waiter that cannot get the lock: either the waiter being checked, or a waiter ahead of it in the queue. */
  readonly blocked: Claim
  readonly holder: Claim
}

/**
 * Finds the holder that permanently blocks a waiter. Assumes that the waiters in `stuck` never get their locks, and
 * that all other waiters eventually do.
 */
const findBlocker = (waiter: Claim, waitsOf: WaitsOf, stuck: ReadonlySet<Claim>): Blocker | undefined => {
  const { lock } = waiter
  const holders = [...unrevokedGrants(lock.first, lock.firstWaiting)].filter((holder) =>
    isStuck(holder, waitsOf, stuck)
  )
  const [holder] = holders
  if (holder === undefined) return undefined
  const kept = holders.reduce((sum, { take }) => sum + take, 0)
  const fits = ({ mode, take }: Claim) => mode === holder.mode && (mode === "shared" || kept + take <= lock.permits)
  for (let blocked = lock.firstWaiting; blocked !== undefined; blocked = blocked.next) {
    if (!fits(blocked)) return { blocked, holder }
    if (blocked === waiter) return undefined
  }
  return undefined
}

const isStuck = (holder: Claim, waitsOf: WaitsOf, stuck: ReadonlySet<Claim>): boolean =>
  waitsOf(holder).some((claim) => stuck.has(claim))

const traceCycle = (waiter: Claim, waitsOf: WaitsOf, stuck: ReadonlySet<Claim>): ReadonlyArray<CycleStep> => {
  const steps: Array<CycleStep> = []
  const stepIndexes = new Map<Claim, number>()
  for (let at = waiter;;) {
    const cycleStart = stepIndexes.get(at)
    if (cycleStart !== undefined) return steps.slice(cycleStart)
    stepIndexes.set(at, steps.length)
    const { blocked, holder } = findBlocker(at, waitsOf, stuck)!
    if (blocked !== at) steps.push({ name: at.lock.name, label: blocked.session.label, token: null })
    steps.push({ name: at.lock.name, label: holder.session.label, token: holder.token! })
    at = waitsOf(holder).find((claim) => stuck.has(claim))!
  }
}
