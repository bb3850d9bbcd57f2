/**
 * The types of the promise client: plain interfaces that use no Effect types.
 */
/// <reference lib="esnext.disposable" />
import type { Freed } from "../ForceRelease.ts"
import type { OnceResult } from "../OnceResult.ts"
import type { FreeOptions, LockOptions, ModeOptions, OnceOptions, WorkOptions } from "./Options.ts"
import type { PartitionOptions, PartitionWork } from "./PartitionTypes.ts"
import type { Leader, LockEvent, LockInfo } from "./ResultTypes.ts"

export type * from "./Options.ts"

/**
 * The state of a lock. Without a successful renewal, it changes from `"held"` to `"jeopardy"` after two thirds of the
 * TTL, and to `"lost"` after 90%.
 *
 * @example
 * ```ts
 * import { createClient, type LockState } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * await using lock = await client.acquire("report")
 * const canStartLongTask = (state: LockState): boolean => state === "held"
 * console.log(canStartLongTask(lock.state))
 * ```
 */
export type LockState = "held" | "jeopardy" | "lost"

/**
 * A lock that is held until it is released or lost. `await using` releases it at the end of the block.
 *
 * @example
 * ```ts
 * import { createClient, type Lock } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const write = (lock: Lock, text: string) => console.log(`writing ${text} with token ${lock.token}`)
 *
 * await using lock = await client.acquire("report", { wait: "10 seconds" })
 * write(lock, "the first half")
 * write(lock, "the second half")
 * ```
 */
export interface Lock extends AsyncDisposable {
  /** The name of the lock. */
  readonly name: string
  /**
   * The fencing token, to be sent with every request to the protected resource. Later grants have higher tokens.
   * Reading the token throws `LockLost` once the lock is lost, but still works after `release()`.
   */
  readonly token: number
  /**
   * The state of the lock. In `"jeopardy"`, a renewal is overdue: the lock is still held, but will be lost unless a
   * node responds soon.
   */
  readonly state: LockState
  /** A signal that aborts with `LockLost` when the lock is lost. Releasing the lock does not abort the signal. */
  readonly signal: AbortSignal
  /**
   * A signal that aborts with a `Notice` when an operator or another client force-releases the lock. Release the lock
   * soon. The lock remains held until `signal` aborts.
   */
  readonly notice: AbortSignal
  /**
   * Reports that the work is making progress. Call it at least once per `progress` interval. Has no effect unless the
   * `progress` option is set.
   */
  readonly beat: () => void
  /** Throws `LockLost` if the lock has been lost or released. */
  assertHeld(): void
  /**
   * Releases the lock. Does not reject if the lock has already been released or has expired. If the lock has been
   * reentered, the release takes effect when every other block has ended.
   *
   * Waits up to 5 seconds for the cluster, and then retries in the background. Sessions do not expire while the cluster
   * is down, so the retries continue until an hour after the lease, or until the client closes. Repeated rejections
   * cause a warning, at most once a minute.
   */
  release(): Promise<void>
}

/**
 * The argument that `withLock` passes to its callback.
 *
 * @example
 * ```ts
 * import { createClient, type Held } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const work = async ({ signal, token }: Held) => {
 *   signal.throwIfAborted()
 *   console.log(`working with token ${token}`)
 * }
 * await client.withLock("report", work)
 * ```
 */
export interface Held {
  /** The fencing token. */
  readonly token: number
  /** Aborts when the lock is lost, or when the caller's own signal aborts. */
  readonly signal: AbortSignal
  /** The lock handle, through which the callback can release the lock early. */
  readonly lock: Lock
  /** Reports that the work is making progress; the same as `lock.beat`. */
  readonly beat: () => void
}

/**
 * A function that runs while a lock is held. The lock is released even if the function rejects.
 *
 * @example
 * ```ts
 * import { createClient, type Work } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const report: Work<number> = async ({ token }) => token
 * console.log(await client.withLock("report", report))
 * ```
 */
export type Work<A> = (held: Held) => PromiseLike<A> | A

/**
 * A leader election, identified by a lock name. `campaign` and `lead` reject with the same errors as `acquire`.
 *
 * @example
 * ```ts
 * import { createClient, type Election } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const election: Election = client.elect("elections/scheduler", { value: "10.0.0.1:3000" })
 * await election.lead(async ({ signal, token }) => {
 *   console.log(`leading with token ${token}`, signal.aborted)
 * })
 * ```
 */
export interface Election {
  /** Waits to be elected. Leadership lasts until the lock is lost, or until you resign by releasing it. */
  campaign(): Promise<Lock>
  /**
   * Runs a callback as the leader. If leadership is lost, the callback's signal aborts, and the callback runs again
   * after it has settled and this client is reelected. Returns the result of the first run that keeps leadership.
   * Rejects with `Unavailable` if the client is closed before then.
   */
  lead<A>(work: Work<A>): Promise<A>
  /** Yields the current leader and every change of leader. Yields null when there is no leader. */
  observe(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<Leader | null>
}

/**
 * A client of a Holdfast cluster. It rejects with an error that has a `_tag`, with the reason of an aborted signal, or
 * with a `TypeError` if work returns a lazy result, such as a generator, that would run without the lock.
 *
 * @example
 * ```ts
 * import { type Client, createClient } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const printOnce = async (locks: Client) => {
 *   const { holders } = await locks.get("printer")
 *   console.log(holders.map(({ label }) => label))
 *   await locks.withLock("printer", { wait: "1 minute" }, ({ token }) => console.log(`printing with token ${token}`))
 * }
 * await printOnce(client)
 * ```
 */
export interface Client extends AsyncDisposable {
  /**
   * Waits for the lock. If the signal aborts, the client leaves the queue and releases any grant that arrives later.
   * The call waits up to half a second for this withdrawal, which then continues in the background. `close` waits for
   * it, and so does this client's next acquire of the lock if the two conflict.
   */
  acquire(name: string, options?: LockOptions): Promise<Lock>
  /** Like `acquire`, but rejects with `LockHeld` instead of waiting. */
  tryAcquire(name: string, options?: LockOptions): Promise<Lock>
  /**
   * Runs a callback while holding the lock, and then releases the lock. If the lock is lost, the callback's signal
   * aborts, and the call rejects with `LockLost` once the callback has settled.
   */
  withLock<A>(name: string, work: Work<A>): Promise<A>
  /** Runs a callback while holding the lock, using the given acquire options. */
  withLock<A>(name: string, options: WorkOptions, work: Work<A>): Promise<A>
  /**
   * Like `withLock`, but for several locks. All callers acquire the locks in the same order, which prevents deadlocks.
   * `wait` limits the total wait for all locks. The callback receives the locks in the order of `names`.
   */
  withLocks<A>(
    names: ReadonlyArray<string>,
    options: WorkOptions,
    work: (held: { readonly locks: ReadonlyArray<Lock>; readonly signal: AbortSignal }) => PromiseLike<A> | A
  ): Promise<A>
  /** Acquires one of `permits` permits. All users of the semaphore must specify the same number. */
  semaphore(name: string, permits: number, options?: ModeOptions): Promise<Lock>
  /** Acquires a shared lock: other readers may hold it at the same time, but no writer. */
  readLock(name: string, options?: ModeOptions): Promise<Lock>
  /** Acquires an exclusive lock, which excludes readers and other writers. */
  writeLock(name: string, options?: ModeOptions): Promise<Lock>
  /** Creates a leader election. Observers can read the leader's `value`. */
  elect(name: string, options?: ModeOptions): Election
  /**
   * Yields future events of all locks whose names start with the prefix. If a node fails, the watch resumes on another
   * node. Missed events are reported as a `gap`. Iteration starts the watch. `onStart` is called and awaited once,
   * before the first event, when no later change can be missed.
   */
  watch(
    prefix?: string,
    options?: { readonly signal?: AbortSignal | undefined; readonly onStart?: (() => unknown) | undefined }
  ): AsyncIterable<LockEvent>
  /** Reads the current state of a lock. */
  get(name: string): Promise<LockInfo>
  /**
   * Force-releases a lock. The holder gets a revocation notice and time to release the lock, and the queue is
   * unaffected. To force-release a lock and also wait for it, use the `takeBack` option of an acquire.
   */
  free(name: string, options?: FreeOptions): Promise<Freed>
  /** Checks whether a fencing token belongs to a current holder. Useful for resources that do not compare tokens. */
  check(name: string, token: number): Promise<boolean>
  /**
   * Closes the client: aborts the signals of all locks, and cancels the waits. A lock from `acquire` is released
   * immediately. A lock with a running callback is renewed until that callback ends, which does not keep
   * the process alive. Resolves when all locks have ended or after one TTL, and immediately if called from inside such
   * a callback.
   */
  close(): Promise<void>
}

/**
 * What `createClient` returns: a `Client` with the calls that a double of `Client` need not implement.
 *
 * @example
 * ```ts
 * import { createClient, type HoldfastClient } from "holdfast/promise"
 *
 * const sendInvoices = (locks: HoldfastClient, day: string) =>
 *   locks.once("invoices", day, ({ token }) => console.log(`sending the invoices of ${day} with token ${token}`))
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * console.log((await sendInvoices(client, "2027-01-08")).ran)
 * ```
 */
export interface HoldfastClient extends Client {
  /**
   * Waits for the lock and runs the callback, unless the lock has completed the run key. A callback that returns
   * completes the key. One that rejects does not, so the next caller runs it. Rejects with `CompletionUnconfirmed` if
   * the callback returns after its signal or a notice, or if the cluster confirms no completion within a minute.
   */
  once<A>(name: string, key: string, work: Work<A>): Promise<OnceResult<A>>
  /** Runs a callback once for each key, using the given acquire options. */
  once<A>(name: string, key: string, options: OnceOptions, work: Work<A>): Promise<OnceResult<A>>
  /**
   * Divides the partitions 0 to `count - 1` among all workers that make this call, and runs `work` under the lock of
   * each partition of this worker. Continues through outages. Resolves when the client has closed and all work has
   * stopped, and rejects only if a retry cannot help.
   */
  partitions(name: string, count: number, work: PartitionWork): Promise<void>
  /** Divides partitions among workers until the client closes or `options.signal` aborts. */
  partitions(name: string, count: number, options: PartitionOptions, work: PartitionWork): Promise<void>
}
