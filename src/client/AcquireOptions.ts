/**
 * The acquire options that the Effect and promise clients share. The two clients differ only in their duration types.
 */
import type { LockMode } from "../api/FieldSchemas.ts"
import type { LockRef } from "./engine/AcquireRequestParams.ts"

export interface AcquireOptions<Duration> {
  /** How long the lock stays held after its holder crashes, from 1 second to 1 day. Default: the client's `ttl`. */
  readonly ttl?: Duration | undefined
  /**
   * How long to wait for the lock. `tryAcquire` never waits. Default: forever, but 0 with `atLeast` unless the lock is
   * a semaphore, because a host that waited would repeat the job.
   */
  readonly wait?: Duration | undefined
  /**
   * An ID that distinguishes holders within one client. Acquires with the same `owner` and `ttl` share one grant or one
   * position in the queue, and releasing any of their handles ends the grant for all. Default: a unique owner for each
   * acquire.
   */
  readonly owner?: string | undefined
  /** Whether to hold the lock exclusively or share it with other readers. Default: `"exclusive"`. */
  readonly mode?: LockMode | undefined
  /**
   * How many holders the lock allows at once, from 1 to 10,000. All users of the lock must specify the same number.
   * Default: 1.
   */
  readonly permits?: number | undefined
  /** How long the lock stays unavailable after its holder's lease expires, up to 1 minute. Default: 0. */
  readonly lockDelay?: Duration | undefined
  /** The maximum time to hold the lock, regardless of renewals, from 1 second to 1 day. Default: no limit. */
  readonly maxHold?: Duration | undefined
  /** A string that other clients can read with the lock, up to 4 KiB of UTF-8. */
  readonly value?: string | undefined
  /**
   * How many of the semaphore's `permits` to acquire. The acquire waits until that many are free, and later requests
   * for fewer permits do not overtake it. Default: 1.
   */
  readonly take?: number | undefined
  /** Changes the semaphore's size to `permits`. The size cannot be changed from 1 or to 1. Default: false. */
  readonly resize?: boolean | undefined
  /**
   * Force-releases the lock: the current holders get a revocation `notice`, and lose the lock after this time. The
   * default, 0, disables force-release. To force-release a lock immediately, first call `free` with `within: 0`.
   */
  readonly takeBack?: Duration | undefined
  /**
   * The locks that the caller holds while it waits, for deadlock detection. Default: the locks of the enclosing
   * `withLock` and `withLocks` calls. Pass `[]` from background work that those calls do not wait for.
   */
  readonly holding?: ReadonlyArray<LockRef> | undefined
  /**
   * A progress timeout: the lock is renewed only while the work calls `beat` at least this often. If the work hangs,
   * the lock is lost within this time plus the TTL. Default: no timeout.
   */
  readonly progress?: Duration | undefined
}

/** The options that would let two runs of a key overlap. */
export type NotWithRunKey = "mode" | "permits" | "take" | "resize" | "owner"

/** The options for running a function or effect while holding a lock. */
export interface BaseWorkOptions<Duration> extends AcquireOptions<Duration> {
  /**
   * The minimum hold, measured from the grant, up to 1 day. The lock stays taken for this long even if the work
   * succeeds or fails and the program exits, so a job that several hosts start runs only once. To free the lock sooner,
   * release it inside the work. If the program crashes during the work, the lock expires after its `ttl`. Default: 0.
   */
  readonly atLeast?: Duration | undefined
  /**
   * For `withLock` only. If a running `withLock`, `withLocks` or `lead` of this client encloses the call and holds the
   * lock exclusively, or if both are shared, the work runs immediately with the same token. Concurrent calls inside one
   * holder do not exclude each other. Cannot be combined with `permits`, `atLeast`, `progress`, `maxHold` or
   * `lockDelay`. Default: false.
   */
  readonly reentrant?: boolean | undefined
}
