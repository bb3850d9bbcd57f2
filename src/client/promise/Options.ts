/**
 * The lock options of the promise client.
 */
import type { AcquireOptions, BaseWorkOptions, NotWithRunKey } from "../AcquireOptions.ts"
import type { ShortDuration } from "../Durations.ts"

type Unit = "milli" | "second" | "minute" | "hour" | "day"

/**
 * Milliseconds, or a string such as `"15 seconds"` or `"15s"`.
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
 * `"exclusive"` allows one holder, or as many as there are permits. `"shared"` allows any number of shared holders.
 *
 * @example
 * ```ts
 * import { createClient, type LockMode } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const mode: LockMode = "shared"
 * await client.withLock("book", { mode }, () => console.log("reading alongside other readers"))
 * ```
 */
export type LockMode = "exclusive" | "shared"

/**
 * The options of an acquire. An invalid option causes an `InvalidRequest` error that names the option.
 *
 * @example
 * ```ts
 * import { createClient, type LockOptions } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const options: LockOptions = { ttl: "10 seconds", wait: "1 minute", maxHold: "5 minutes", value: "job 4711" }
 * await client.withLock("printer", options, () => console.log("printing"))
 * ```
 */
export interface LockOptions extends AcquireOptions<DurationInput> {
  /**
   * A signal that cancels the wait for the lock. In `withLock`, aborting also aborts the signal passed to the work.
   * Aborting does not release a lock that is already held.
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
 * // Three hosts run this at 3 a.m. Only one of them sends the invoices.
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const options: WorkOptions = { wait: 0, atLeast: "1 hour" }
 * const sending = client.withLock("nightly-invoices", options, () => console.log("sending the invoices"))
 * await sending.catch((error: unknown) => {
 *   if (!(error instanceof LockHeld)) throw error
 *   console.log("another host is sending them or has sent them")
 * })
 * ```
 */
export interface WorkOptions extends LockOptions, BaseWorkOptions<DurationInput> {}

/**
 * The options of `semaphore`, `readLock` and `writeLock`, which set `mode` and `permits` themselves.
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
 * The options of `once`, which takes one exclusive lock. If `signal` aborts, the key is not completed.
 *
 * @example
 * ```ts
 * import { createClient, type OnceOptions } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const options: OnceOptions = { wait: "1 hour", maxHold: "30 minutes" }
 * await client.once("invoices", "2027-01-08", options, () => console.log("sending the invoices"))
 * ```
 */
export type OnceOptions = Omit<LockOptions, NotWithRunKey>

/**
 * The options of a force-release.
 *
 * @example
 * ```ts
 * import { createClient, type FreeOptions } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const options: FreeOptions = { within: "1 minute", reason: "deploying a new version" }
 * await client.free("report", options).catch(() => console.log("the lock is not held"))
 * ```
 */
export interface FreeOptions {
  /** The fencing token of the holder to revoke, if the lock has several holders. */
  readonly token?: number | undefined
  /**
   * How long the holder has to release the lock, up to 1 day. With 0 the grant ends immediately, and only the fencing
   * token protects the resource. Default: 30 seconds.
   */
  readonly within?: DurationInput | undefined
  /** A message for the holder. */
  readonly reason?: string | undefined
  /** `"session"` force-releases all locks of the holder's session. Default: `"lock"`. */
  readonly scope?: "lock" | "session" | undefined
}
