/**
 * Decides when a batch of session renewals is due. Every batch costs a log entry and a sync on each node, which is most
 * of the work that a fleet of idle holders causes.
 *
 * A token bucket lets a few renewals through immediately, and the rest wait for the next token. *Routine* renewals have
 * a slower bucket: their lease is neither new nor about to end, and their client tolerates the delay. A hand-written
 * client may renew its sessions one at a time, so its renewals are marked as prompt. A delay is safe, because the
 * renewed lease starts with its log entry.
 *
 * A follower marks the prompt renewals that it forwards, in an optional field. With routine renewals, 10,000 sessions
 * with a TTL of 10 s take 10 log entries per second instead of 3,000.
 */
import { Context } from "effect"
import { isPlainRenewal } from "../../lock/LockCommand.ts"
import type { TableReads } from "../../lock/LockTable.ts"
import type { Pending } from "./PendingRequests.ts"

/** The interval between batches of renewals. The shortest lease is 40 times as long. */
export const paceMillis = 25

/** The interval between batches that contain only routine renewals. */
export const routinePaceMillis = 100

/** Closer to the previous renewal, a caller may be renewing in a loop. Closer to its deadline, the lease is at risk. */
export const routineSlackMillisMin = 2_000

/** The number of renewals that are submitted immediately before batching begins. Only the simulator overrides it. */
export const unpacedMax = 10
export const UnpacedMax = Context.Reference<number>("node/requests/UnpacedMax", { defaultValue: () => unpacedMax })

/** A batch of this size is due at once. Its renewals occupy the admission window, which must have capacity for more. */
export const batchSizeMax = 120

export interface Leases {
  readonly table: () => Pick<TableReads, "renewalSlack">
}

export class RenewalPace {
  readonly #now: () => number
  readonly #leases: Leases
  readonly #isWindowFull: () => boolean
  readonly #prompt: TokenBucket
  readonly #routine: TokenBucket
  #dueAtMillis = Infinity
  #size = 0

  constructor(now: () => number, leases: Leases, tokensMax = unpacedMax, isWindowFull = () => false) {
    this.#isWindowFull = isWindowFull
    this.#now = now
    this.#leases = leases
    this.#prompt = new TokenBucket(paceMillis, tokensMax)
    this.#routine = new TokenBucket(routinePaceMillis, tokensMax)
  }

  /** When the current batch is due; infinite if the batch is empty. */
  get dueAtMillis(): number {
    return this.#dueAtMillis
  }

  isDue(): boolean {
    return this.#dueAtMillis <= this.#now()
  }

  /** Adds a renewal to the current batch. */
  add(pending: Pending): void {
    const bucket = this.#isRoutine(pending) ? this.#routine : this.#prompt
    this.#size += 1
    const isFull = this.#size >= batchSizeMax || this.#isWindowFull()
    this.#dueAtMillis = Math.min(this.#dueAtMillis, isFull ? this.#now() : bucket.nextAtMillis)
  }

  /** Ends a batch that has a log entry of its own. */
  take(): void {
    const now = this.#now()
    this.#prompt.take(now)
    this.#routine.take(now)
    this.clear()
  }

  /** Ends a batch that shares the log entry of another request, and so needs no token. */
  clear(): void {
    this.#dueAtMillis = Infinity
    this.#size = 0
  }

  #isRoutine({ operation }: Pending): boolean {
    if (!("command" in operation) || operation.isPrompt) return false
    const { command } = operation
    // A caller waits for a new TTL, and for the start of a minimum hold.
    if (command._tag !== "RenewSession" || !isPlainRenewal(command)) return false
    return this.#leases.table().renewalSlack(command.session) >= routineSlackMillisMin
  }
}

/** Gains one token per interval. */
class TokenBucket {
  readonly #intervalMillis: number
  readonly #tokensMax: number
  /** When the bucket has a token. This is at most one interval away. */
  nextAtMillis = -Infinity

  constructor(intervalMillis: number, tokensMax: number) {
    this.#intervalMillis = intervalMillis
    this.#tokensMax = tokensMax
  }

  /** Takes a token, or the fraction of a token that the bucket has. */
  take(now: number): void {
    const emptyAtMillis = Math.max(this.nextAtMillis, now - (this.#tokensMax - 1) * this.#intervalMillis)
    this.nextAtMillis = Math.min(now, emptyAtMillis) + this.#intervalMillis
  }
}

export const isRenewal = ({ operation }: Pending): boolean =>
  "command" in operation && operation.command._tag === "RenewSession"
