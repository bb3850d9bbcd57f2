/**
 * The types of what a program with promises can read about locks: holders, leaders and events.
 */
import type { LockMode } from "./Types.ts"

/**
 * The present leader, as all clients can see it.
 *
 * @example
 * ```ts
 * import { createClient, type Leader } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const show = (leader: Leader | null) => leader === null ? "nobody leads" : `${leader.label} leads: ${leader.value}`
 * for await (const leader of client.elect("scheduler").observe()) {
 *   console.log(show(leader))
 *   break
 * }
 * ```
 */
export interface Leader {
  /** The label of the leader's client. */
  readonly label: string
  /** Its fencing token. Later leaders have greater tokens. */
  readonly token: number
  /** The `value` with which the leader campaigned. */
  readonly value: string | null
}

/**
 * A present holder of a lock. Times are in milliseconds.
 *
 * @example
 * ```ts
 * import { createClient, type Holder } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const show = ({ expiresInMs, label }: Holder) => `${label}, for ${expiresInMs} ms if it does not renew`
 * console.log((await client.get("report")).holders.map(show))
 * ```
 */
export interface Holder {
  /** The label of its client. */
  readonly label: string
  /** Tells the holders of one client apart. */
  readonly owner: string
  /** Whether it holds the lock alone or shares it. */
  readonly mode: LockMode
  /** Its fencing token. */
  readonly token: number
  /** Milliseconds since it was granted. */
  readonly heldMs: number
  /** Milliseconds until its lease ends, unless it is renewed. */
  readonly expiresInMs: number
  /** `never` if the lease has no end. Then `expiresInMs` is 2,147,483,647, the longest time for a timer. */
  readonly expires?: "never"
  /** Its work has ended, and the lock stays taken until `expiresInMs` has passed: see `atLeast`. Absent otherwise. */
  readonly kept?: true
  /** Milliseconds until its `maxHold` is over, even if it is renewed. */
  readonly holdEndsInMs?: number
  /** The `value` of the holder's acquire. */
  readonly value?: string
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
 * console.log(holders.length === 0 ? "free" : `held, and ${queueLength} wait`)
 * ```
 */
export interface LockInfo {
  /** The name of the lock. */
  readonly name: string
  /** Null while nobody holds it or waits for it. */
  readonly mode: LockMode | null
  /** How many may hold it at once. */
  readonly permits: number
  /** The present holders. */
  readonly holders: ReadonlyArray<Holder>
  /** How many acquires wait for it. */
  readonly queueLength: number
  /** Milliseconds until the lock can be granted again after its holder has died. */
  readonly lockDelayLeftMs: number
  /** The token of the latest grant; null if the lock was never used, or was idle for long and is forgotten. */
  readonly lastToken: number | null
}

interface About {
  readonly name: string
  readonly mode: LockMode
  readonly label: string
  readonly owner: string
  /** When it happened, in UTC by the clock of the leader at that time; absent if it was not recorded. */
  readonly at?: string
  readonly queueLength: number
}

/**
 * An event of a lock. Its `id` is its place in the log. A `gap` says that events before it are missing.
 *
 * @example
 * ```ts
 * import { createClient, type LockEvent } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const show = ({ event, id }: LockEvent) => console.log(id, event)
 * const watching = (async () => {
 *   for await (const event of client.watch("report", { signal: AbortSignal.timeout(200) })) show(event)
 * })().catch(() => console.log("watched for long enough"))
 * await client.withLock("report", () => {})
 * await watching
 * ```
 */
export type LockEvent =
  | {
    readonly id: string
    readonly event: "granted"
    readonly data: About & { readonly token: number; readonly waitedMs: number }
  }
  | { readonly id: string; readonly event: "released" | "expired"; readonly data: Ended }
  | { readonly id: string; readonly event: "queued"; readonly data: About }
  | {
    readonly id: string
    readonly event: "left"
    readonly data: About & { readonly waitedMs: number; readonly reason: string }
  }
  | {
    readonly id: string
    readonly event: "notice"
    readonly data: About & {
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

type Ended = About & { readonly token: number; readonly heldMs: number; readonly reason: string }
