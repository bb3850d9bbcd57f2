/**
 * Estimates wait times for the waiters of a lock.
 *
 * The estimate assumes that each holder keeps the lock for as long as earlier holders typically did. Without usable
 * history there is no estimate. The upper bound on the wait is a separate value, known only if every holder has a
 * `maxHold`.
 */
import { elapsedAt } from "../data/DeadlineHeap.ts"
import type { Claim } from "./Claim.ts"
import type { LockMode } from "./Identifiers.ts"
import { defaultLimits } from "./Limits.ts"
import type { Lock } from "./Lock.ts"
import type { PastHold } from "./LockHistory.ts"

/** Past hold durations, shortest first. Withdrawn grants are excluded, because they were never actually used. */
export const lengthsOf = (past: ReadonlyArray<PastHold>): ReadonlyArray<number> =>
  past.filter(({ reason }) => reason !== "withdrawn").map(({ heldMs }) => heldMs).toSorted(ascending)

/** Returns the median of a sorted list, or null if the list is empty. */
export const medianOf = (lengths: ReadonlyArray<number>): number | null => lengths[lengths.length >> 1] ?? null

/** Estimates how much longer a holder will keep the lock, or how long a waiter will hold it. Infinity means unknown. */
type HoldOf = (claim: Claim) => number

/**
 * Estimates hold durations from the lock's history.
 *
 * - For a waiter, the estimate is the median of all past holds.
 * - For a current holder, it is the median of the past holds that lasted longer than the current hold has so far. If
 *   there are none, there is no estimate.
 * - For a lock in its minimum hold, the end time is known exactly.
 */
export const typicalHold = (lengths: ReadonlyArray<number>, now: number): HoldOf => (claim) => {
  if (claim.phase === "delayed") return left(claim.deadline, now)
  if (claim.session.hasClientLeft) return untilEnd(claim, now)
  const held = claim.phase === "held" ? now - claim.since : 0
  const usual = medianOf(claim.phase === "held" ? lengths.filter((length) => length > held) : lengths)
  if (usual === null) return Infinity
  const end = claim.phase === "held" ? left(claim.deadline, now) : claim.params.maxHoldMs ?? Infinity
  return Math.max(0, Math.min(usual - held, end))
}

/** The time until a deadline takes effect, which is at the first timestamp after the deadline. */
const left = (deadline: number, now: number): number => Math.max(0, elapsedAt(deadline) - now)

const untilEnd = ({ deadline, session }: Claim, now: number): number => left(Math.min(deadline, session.deadline), now)

/**
 * Computes worst-case hold durations: the maximum hold plus the lock-delay, or Infinity for an acquire without
 * `maxHold`.
 */
export const maximumHold = (now: number): HoldOf => (claim) => {
  if (claim.phase === "delayed") return left(claim.deadline, now)
  if (claim.session.hasClientLeft) return untilEnd(claim, now)
  const hold = claim.phase === "held" ? left(claim.deadline, now) : elapsedAt(claim.params.maxHoldMs ?? Infinity)
  return claim.params.lockDelayMs === 0 ? hold : hold + elapsedAt(claim.params.lockDelayMs)
}

/** The estimated time until each waiter is granted the lock, and the same estimate for a new acquire. */
export interface Schedule {
  readonly waiters: ReadonlyArray<number>
  readonly newcomer: number
}

/**
 * Simulates the lock's queue to estimate grant times. Waiters are granted in order, and leave when their wait times
 * out. No lock is granted before `earliest`.
 */
export const schedule = (lock: Lock, holdOf: HoldOf, now: number, earliest: number, countMax: number): Schedule => {
  const ends: Array<number> = []
  for (let claim = lock.first; claim !== lock.firstWaiting; claim = claim!.next) ends.push(holdOf(claim!))
  const simulation = new QueueSimulation(lock, ends.toSorted(ascending), earliest)
  const waiters: Array<number> = []
  let claim = lock.firstWaiting
  for (; claim !== undefined && waiters.length < countMax; claim = claim.next) {
    const start = simulation.startOf(claim.mode)
    const stays = isOpenEnded(claim) || start <= Math.max(0, claim.deadline - now)
    waiters.push(start)
    if (stays) simulation.grant(claim, start, holdOf(claim))
  }
  return { waiters, newcomer: claim === undefined ? simulation.startOf("exclusive") : Infinity }
}

/**
 * Whether the estimate should assume that this waiter never times out. A waiter that requested the maximum wait is
 * expected to repeat its request, because that is how clients wait beyond the limit.
 */
const isOpenEnded = ({ deadline, since }: Claim): boolean => deadline - since >= defaultLimits.waitMillisMax

class QueueSimulation {
  readonly #permits: number
  #time: number
  #mode: LockMode | undefined
  /** The estimated times at which the simulated holders release the lock, earliest first. */
  readonly #ends: Array<number>

  constructor({ mode, permits }: Lock, ends: Array<number>, earliest: number) {
    this.#ends = ends
    this.#permits = permits
    this.#mode = mode
    this.#time = earliest
  }

  startOf(mode: LockMode): number {
    if (this.#ends.length === 0) return this.#time
    if (mode !== this.#mode) return Math.max(this.#time, this.#ends.at(-1)!)
    const excess = mode === "shared" ? -1 : this.#ends.length - this.#permits
    return excess < 0 ? this.#time : Math.max(this.#time, this.#ends[excess]!)
  }

  grant({ mode }: Claim, start: number, millis: number): void {
    this.#time = start
    this.#mode = mode
    this.#ends.splice(0, countAtMost(this.#ends, start))
    this.#ends.splice(countAtMost(this.#ends, start + millis), 0, start + millis)
  }
}

const countAtMost = (sorted: ReadonlyArray<number>, value: number): number => {
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (sorted[middle]! > value) high = middle
    else low = middle + 1
  }
  return low
}

// Avoids subtraction, because the difference of two infinities is `NaN`.
const ascending = (left: number, right: number): number => left < right ? -1 : Number(left > right)
