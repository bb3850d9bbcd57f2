/**
 * The options of a lock for programs that use promises.
 */
import type { AcquireOptions, BaseWorkOptions } from "../AcquireOptions.ts"
import type { ShortDuration } from "../Durations.ts"

type Unit = "milli" | "second" | "minute" | "hour" | "day"

/**
 * Milliseconds, or text such as `"15 seconds"` or `"15s"`.
 *
 * @example
 * ```ts
 * import { createClient, type DurationInput } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const wait: DurationInput = "2 minutes" // or "2m", or 120_000
 * await client.withLock("report", { wait }, ({ token }) => console.log(token))
 * ```
 */
export type DurationInput = number | `${number} ${Unit | `${Unit}s`}` | ShortDuration

/**
 * `"exclusive"`: one holder, or as many as there are permits. `"shared"`: any number of holders that share it.
 *
 * @example
 * ```ts
 * import { createClient, type LockMode } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const mode: LockMode = "shared"
 * await client.withLock("book", { mode }, () => console.log("reads with others"))
 * ```
 */
export type LockMode = "exclusive" | "shared"

/**
 * The options of one acquire. If one is wrong, the acquire rejects with an `InvalidRequest` that names it.
 *
 * @example
 * ```ts
 * import { createClient, type LockOptions } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const options: LockOptions = { ttl: "10 seconds", wait: "1 minute", maxHold: "5 minutes", value: "job 4711" }
 * await client.withLock("printer", options, () => console.log("prints"))
 * ```
 */
export interface LockOptions extends AcquireOptions<DurationInput> {
  /**
   * Ends the wait for the lock. In `withLock` it also aborts the signal of the work. It does not release a lock that
   * is held already.
   */
  readonly signal?: AbortSignal | undefined
}

/**
 * The options of `withLock` and `withLocks`.
 *
 * @example
 * ```ts
 * import { createClient, LockHeld, type WorkOptions } from "holdfast/promise"
 *
 * // Three hosts run this at three in the morning. One of them sends the invoices.
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const options: WorkOptions = { wait: 0, atLeast: "1 hour" }
 * const sending = client.withLock("nightly-invoices", options, () => console.log("sends the invoices"))
 * await sending.catch((error: unknown) => {
 *   if (!(error instanceof LockHeld)) throw error
 *   console.log("another host has sent them, or does so")
 * })
 * ```
 */
export interface WorkOptions extends LockOptions, BaseWorkOptions<DurationInput> {}

/**
 * The options of `semaphore`, `readLock` and `writeLock`, which set the mode and the permits themselves.
 *
 * @example
 * ```ts
 * import { createClient, type ModeOptions } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const options: ModeOptions = { wait: "5 seconds" }
 * await using lock = await client.readLock("book", options)
 * console.log(lock.state)
 * ```
 */
export type ModeOptions = Omit<LockOptions, "mode" | "permits">

/**
 * How a lock is taken back.
 *
 * @example
 * ```ts
 * import { createClient, type FreeOptions } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const options: FreeOptions = { within: "1 minute", reason: "a new version is deployed" }
 * await client.free("report", options).catch(() => console.log("nobody holds it"))
 * ```
 */
export interface FreeOptions {
  /** The fencing token of the holder that is meant, if several clients hold the lock. */
  readonly token?: number | undefined
  /**
   * How long the holder has to release the lock, up to 1 day. 0 ends the grant at once: then only the fencing token
   * protects the resource. Default: 30 seconds.
   */
  readonly within?: DurationInput | undefined
  /** Text for the holder. */
  readonly reason?: string | undefined
  /** `"session"` takes back all locks of the holder's session. Default: `"lock"`. */
  readonly scope?: "lock" | "session" | undefined
}
