/**
 * The options of an acquire, the same for Effect programs and for promises. Only the type of durations differs.
 */
import type { LockMode } from "../api/Fields.ts"
import type { LockRef } from "./engine/AcquireRequest.ts"

export interface AcquireOptions<Duration> {
  /** How long the lock stays held after its holder has died, 1 second to 1 day. Default: the client's `ttl`. */
  readonly ttl?: Duration | undefined
  /** How long to wait for the lock. Default: for ever. `tryAcquire` never waits. */
  readonly wait?: Duration | undefined
  /**
   * Tells the holders of one client apart. If an acquire repeats the owner and the `ttl` of an earlier one, it gets
   * the same grant, or the same place in the queue. The first of its handles that is released ends the grant for all
   * of them. Default: a new owner for each acquire.
   */
  readonly owner?: string | undefined
  /** Default: `"exclusive"`. */
  readonly mode?: LockMode | undefined
  /**
   * How many may hold the lock at once, 1 to 10,000. All programs that use the lock must give the same number.
   * Default: 1.
   */
  readonly permits?: number | undefined
  /** How long no other client can get the lock after its holder has died, up to 1 minute. Default: 0. */
  readonly lockDelay?: Duration | undefined
  /** The lock is lost after this time, even if it is renewed; 1 second to 1 day. Default: no limit. */
  readonly maxHold?: Duration | undefined
  /** Text that others see with the lock: at most 4 KiB of UTF-8. */
  readonly value?: string | undefined
  /**
   * How many of the `permits` the lock takes. An acquire that takes several waits until so many are free, and smaller
   * ones behind it do not overtake it. Default: 1.
   */
  readonly take?: number | undefined
  /** Changes the limit of a lock to `permits`; never from 1 or to 1. Default: false. */
  readonly resize?: boolean | undefined
  /**
   * Asks the present holders to release the lock, and ends their grants after this time. They get a `notice`.
   * Default: 0, which does not ask them. To take the lock at once, call `free` with `within: 0` first.
   */
  readonly takeBack?: Duration | undefined
  /**
   * The locks that the caller keeps while it waits. With them the cluster finds deadlocks. Default: the locks of the
   * `withLock` and `withLocks` calls around this one. Use `[]` for work that those calls do not wait for.
   */
  readonly holding?: ReadonlyArray<LockRef> | undefined
  /**
   * The lock is renewed only while its work calls `beat` at least this often. If the work hangs, the lock is lost
   * after this time and the TTL at the latest. Default: `beat` is not needed.
   */
  readonly progress?: Duration | undefined
}

/** The options of work that runs under a lock. */
export interface BaseWorkOptions<Duration> extends AcquireOptions<Duration> {
  /**
   * How long the lock stays taken from its grant, up to 1 day, also when the work has ended by then, well or not, and
   * the program with it. So a job that several hosts start runs once. To release the lock sooner, release it in the
   * work. If the program dies during the work, the lock is free after its `ttl`. Default: 0.
   */
  readonly atLeast?: Duration | undefined
}
