/**
 * The types of the client for promises: plain interfaces, without any type of Effect.
 */
/// <reference lib="esnext.disposable" />
import type { Freed } from "../ForceRelease.ts"
import type { FreeOptions, LockOptions, ModeOptions, WorkOptions } from "./Options.ts"
import type { Leader, LockEvent, LockInfo } from "./ReadTypes.ts"

export type * from "./Options.ts"

/**
 * `"held"`; `"jeopardy"` while a renewal is overdue, from two thirds of the TTL on; `"lost"` from nine tenths on.
 *
 * @example
 * ```ts
 * import { createClient, type LockState } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * await using lock = await client.acquire("report")
 * const mayBeginSomethingLong = (state: LockState): boolean => state === "held"
 * console.log(mayBeginSomethingLong(lock.state))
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
 * const write = (lock: Lock, text: string) => console.log(`writes ${text} with token ${lock.token}`)
 *
 * await using lock = await client.acquire("report", { wait: "10 seconds" })
 * write(lock, "the first half")
 * write(lock, "the second half")
 * ```
 */
export interface Lock extends AsyncDisposable {
  /** The name with which it was acquired. */
  readonly name: string
  /**
   * The fencing token: send it with each request to the resource that the lock protects. Later grants have greater
   * tokens. Throws `LockLost` once the lock is lost; after `release()` it still returns the token.
   */
  readonly token: number
  /** `"jeopardy"` while a renewal is overdue: the lock is still held, and will be lost unless a node answers soon. */
  readonly state: LockState
  /** Aborts when the lock is lost, with the `LockLost` as its reason. A release does not abort it. */
  readonly signal: AbortSignal
  /**
   * Aborts when an operator or another client takes the lock back, with a `Notice` as its reason: release the lock
   * soon. It is held until `signal` aborts.
   */
  readonly notice: AbortSignal
  /**
   * Call this at least as often as `progress` says, while the work makes progress. Without `progress` it does
   * nothing.
   */
  readonly beat: () => void
  /** Throws `LockLost` once the lock is lost. */
  assertHeld(): void
  /** Releases the lock. It may be called again, and does not reject if the lock has expired. */
  release(): Promise<void>
}

/**
 * The argument of the work in `withLock`.
 *
 * @example
 * ```ts
 * import { createClient, type Held } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const work = async ({ signal, token }: Held) => {
 *   signal.throwIfAborted()
 *   console.log(`works with token ${token}`)
 * }
 * await client.withLock("report", work)
 * ```
 */
export interface Held {
  /** The fencing token. */
  readonly token: number
  /** Aborts when the lock is lost, or when the caller's own signal aborts. */
  readonly signal: AbortSignal
  /** The lock itself. The work may release it before it ends. */
  readonly lock: Lock
  /** The same as `lock.beat`. */
  readonly beat: () => void
}

/**
 * Work that runs while a lock is held. If it rejects, the lock is released all the same.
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
 * Leadership under one name. `campaign` and `lead` reject with the same errors as `acquire`.
 *
 * @example
 * ```ts
 * import { createClient, type Election } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const election: Election = client.elect("scheduler", { value: "10.0.0.1:3000" })
 * await election.lead(async ({ signal, token }) => {
 *   console.log(`leads with token ${token}`, signal.aborted)
 * })
 * ```
 */
export interface Election {
  /** Waits to be elected. Leads until the lock is released, which resigns, or until it is lost. */
  campaign(): Promise<Lock>
  /**
   * Runs work while leading. If the leadership is lost, the signal of the work aborts. When the work has settled, it
   * starts anew with the next term. Settles with the result of the first term that was not lost.
   */
  lead<A>(work: Work<A>): Promise<A>
  /** The present leader, and each later one; null while there is none. */
  observe(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<Leader | null>
}

/**
 * The locks of a cluster. Every rejection is an error with a `_tag`, or the reason of the signal that aborted.
 *
 * @example
 * ```ts
 * import { type Client, createClient } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const printOnce = async (locks: Client) => {
 *   const { holders } = await locks.get("printer")
 *   console.log(holders.map(({ label }) => label))
 *   await locks.withLock("printer", { wait: "1 minute" }, ({ token }) => console.log(`prints with token ${token}`))
 * }
 * await printOnce(client)
 * ```
 */
export interface Client extends AsyncDisposable {
  /** Waits for the lock. */
  acquire(name: string, options?: LockOptions): Promise<Lock>
  /** As `acquire`, but rejects with `LockHeld` at once instead of waiting. */
  tryAcquire(name: string, options?: LockOptions): Promise<Lock>
  /**
   * Runs work while holding the lock, and then releases it. If the lock is lost, the signal of the work aborts. When
   * the work has settled, this rejects with `LockLost`.
   */
  withLock<A>(name: string, work: Work<A>): Promise<A>
  /** The same with options. */
  withLock<A>(name: string, options: WorkOptions, work: Work<A>): Promise<A>
  /**
   * As `withLock`, with several locks. All callers take them in the same order, so that no two of them wait for each
   * other. `wait` is the limit for all locks together. The work gets the locks in the order of `names`.
   */
  withLocks<A>(
    names: ReadonlyArray<string>,
    options: WorkOptions,
    work: (held: { readonly locks: ReadonlyArray<Lock>; readonly signal: AbortSignal }) => PromiseLike<A> | A
  ): Promise<A>
  /** One of `permits` that may be held at once. All programs that use the semaphore must give the same number. */
  semaphore(name: string, permits: number, options?: ModeOptions): Promise<Lock>
  /** A lock that is held together with other readers, and never beside a writer. */
  readLock(name: string, options?: ModeOptions): Promise<Lock>
  /** A lock that one writer holds alone. */
  writeLock(name: string, options?: ModeOptions): Promise<Lock>
  /** Leader election. All others see the leader's `value`. */
  elect(name: string, options?: ModeOptions): Election
  /**
   * Events of all locks whose names begin with the prefix, from now on. If a node is lost, the watch continues at
   * another one. If events are missing, it reports a gap.
   */
  watch(prefix?: string, options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<LockEvent>
  /** The present state of the lock. */
  get(name: string): Promise<LockInfo>
  /**
   * Takes a lock back from its holder, who gets a notice and has time to release it. The queue stays as it is. To
   * take a lock back and to wait for it, use `takeBack` in an acquire.
   */
  free(name: string, options?: FreeOptions): Promise<Freed>
  /** Whether the token belongs to a present holder, for resources that verify tokens instead of comparing them. */
  check(name: string, token: number): Promise<boolean>
  /**
   * Closes the client: aborts the signals of all locks and stops renewing them. A lock from `acquire` is released at
   * once. A lock of `withLock`, `withLocks` or `lead` is released when its work ends, or expires if the work outlasts
   * the lease. Resolves when that is done, or at once if it is called inside such work.
   */
  close(): Promise<void>
}
