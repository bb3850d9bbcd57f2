/**
 * The results of reads in the promise client: holders, leaders, lock states and events.
 */
import type { LockMode } from "./Types.ts"

/**
 * The current leader of an election.
 *
 * @example
 * ```ts
 * import { createClient, type Leader } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const show = (leader: Leader | null) => leader === null ? "no leader" : `${leader.label} at ${leader.value}`
 * for await (const leader of client.elect("elections/scheduler").observe()) {
 *   console.log(show(leader))
 *   break
 * }
 * ```
 */
export interface Leader {
  /** The label of the leader's client. */
  readonly label: string
  /** The leader's fencing token. Later leaders have higher tokens. */
  readonly token: number
  /** The `value` with which the leader campaigned. */
  readonly value: string | null
}

/**
 * A current holder of a lock. Times are in milliseconds.
 *
 * @example
 * ```ts
 * import { createClient, type Holder } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const show = ({ expiresInMs, label }: Holder) => `${label}: expires in ${expiresInMs} ms unless renewed`
 * console.log((await client.get("report")).holders.map(show))
 * ```
 */
export interface Holder {
  /** The label of the holder's client. */
  readonly label: string
  /** An ID that distinguishes holders within one client. */
  readonly owner: string
  /** Whether the lock is held exclusively or shared. */
  readonly mode: LockMode
  /** The holder's fencing token. */
  readonly token: number
  /** Milliseconds since the grant. */
  readonly heldMs: number
  /** Milliseconds until the lease expires unless it is renewed. */
  readonly expiresInMs: number
  /** `"never"` if the lease does not expire. `expiresInMs` is then 2,147,483,647, the longest timer delay. */
  readonly expires?: "never"
  /** Set if the work has ended but the lock is kept for its minimum hold (`atLeast`), which ends in `expiresInMs`. */
  readonly kept?: true
  /** Milliseconds until the holder's `maxHold` elapses, regardless of renewals. */
  readonly holdEndsInMs?: number
  /** The `value` option that the holder passed when acquiring the lock. */
  readonly value?: string
  /** The number of permits that the holder has taken. Absent for one permit. */
  readonly take?: number
  /** The holder's account, if its client has authenticated. */
  readonly account?: string
  /** The key that the holder passed to `once`. */
  readonly runKey?: string
}

/**
 * The state of a lock.
 *
 * @example
 * ```ts
 * import { createClient, type LockInfo } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const { holders, queueLength }: LockInfo = await client.get("report")
 * console.log(holders.length === 0 ? "free" : `held, ${queueLength} waiting`)
 * ```
 */
export interface LockInfo {
  /** The name of the lock. */
  readonly name: string
  /** The mode of the lock, or null while the lock has no holders and no waiters. */
  readonly mode: LockMode | null
  /** How many holders the lock allows at once. */
  readonly permits: number
  /** The current holders. */
  readonly holders: ReadonlyArray<Holder>
  /** The number of waiters. */
  readonly queueLength: number
  /** Milliseconds of lock-delay that remain after a holder's lease expired. */
  readonly lockDelayLeftMs: number
  /** The token of the latest grant; null if the lock was never used, or was discarded after a long idle period. */
  readonly lastToken: number | null
}

interface EventData {
  readonly name: string
  readonly mode: LockMode
  readonly label: string
  readonly owner: string
  /** The time of the event in UTC, according to the leader's clock. Absent if the time was not recorded. */
  readonly at?: string
  /** The account of the holder or waiter, if its client has authenticated. */
  readonly account?: string
  /** The key that the holder or waiter passed to `once`. */
  readonly runKey?: string
  readonly queueLength: number
}

/**
 * A lock event. `id` is the event's position in the log. A `gap` event means that earlier events were missed.
 *
 * @example
 * ```ts
 * import { createClient, type LockEvent } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const show = ({ event, id }: LockEvent) => console.log(id, event)
 * const watching = (async () => {
 *   for await (const event of client.watch("report", { signal: AbortSignal.timeout(200) })) show(event)
 * })().catch(() => console.log("watch ended"))
 * await client.withLock("report", () => {})
 * await watching
 * ```
 */
export type LockEvent =
  | {
    readonly id: string
    readonly event: "granted"
    readonly data: EventData & { readonly token: number; readonly waitedMs: number }
  }
  | { readonly id: string; readonly event: "released" | "expired"; readonly data: GrantEndData }
  | { readonly id: string; readonly event: "queued"; readonly data: EventData }
  | {
    readonly id: string
    readonly event: "left"
    readonly data: EventData & { readonly waitedMs: number; readonly reason: string }
  }
  | {
    readonly id: string
    readonly event: "notice"
    readonly data: EventData & {
      readonly token: number
      readonly endsInMs: number
      readonly by: string
      readonly reason?: string
    }
  }
  | {
    readonly id: string
    readonly event: "leader"
    readonly data: { readonly term: number; readonly leaderId: string | null }
  }
  | { readonly id: string; readonly event: "gap"; readonly data: { readonly after: string; readonly reason: string } }

type GrantEndData = EventData & {
  readonly token: number
  readonly heldMs: number
  readonly reason: string
  /** Whether the grant completed its run key. Absent if it had none. */
  readonly completed?: boolean
}
