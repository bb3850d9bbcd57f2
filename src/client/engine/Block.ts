/**
 * One call of `withLock`, `withLocks` or `lead`, for one of its locks. A reentrant call adds a block to the lock of an
 * enclosing block, and sends no request.
 *
 * An inner block can outlast the outer one, for example if its promise is not awaited. The end of a block, or a release
 * through its handle, therefore takes effect only when every other block of the lock has ended.
 */
import { LockLost } from "../ClientErrors.ts"
import type { AcquireRequest } from "./AcquireRequestParams.ts"
import { type Grant, type HeldLock, sparesWork } from "./HeldLock.ts"

/** The state that all blocks of a lock share. */
interface Group {
  readonly running: Set<Block>
  /** Whether the work of any block has released the lock, which cancels a minimum hold. */
  isReleased: boolean
}

export class Block {
  readonly held: HeldLock
  readonly #group: Group
  readonly #isOutermost: boolean
  #hasReleased = false

  constructor(held: HeldLock, group: Group = { running: new Set(), isReleased: false }) {
    this.held = held
    this.#group = group
    this.#isOutermost = group.running.size === 0
    group.running.add(this)
  }

  get grant(): Grant {
    return this.held.grant
  }

  get loss(): LockLost | null {
    return this.held.loss
  }

  /** Whether the block has not ended. Its lock may have been lost or released. */
  get isRunning(): boolean {
    return this.#group.running.has(this)
  }

  /** Whether the block is running, and its lock has not been released. */
  get isWorking(): boolean {
    return this.isRunning && this.held.isWorking
  }

  /** Whether a reentrant request may run under this block's lock. */
  covers({ name, params: { mode } }: AcquireRequest): boolean {
    const { params: { mode: heldMode, permits = 1, runKey } } = this.grant
    const isReentrant = permits === 1 && runKey === undefined
    return this.isRunning && name === this.held.name && isReentrant && (heldMode !== "shared" || mode === "shared")
  }

  /** Starts an inner block, or returns the reason why this block no longer has the lock. */
  reenter(): Block | LockLost {
    const { name, token } = this.grant
    return this.loss ?? (this.#hasReleased ? LockLost.of(name, token, "released") : new Block(this.held, this.#group))
  }

  /** Releases the lock for the work of this block. If another block is running, calls `done` immediately. */
  release(done: () => void): void {
    this.#hasReleased = true
    this.#group.isReleased = true
    return this.#releaseIfUnused(done)
  }

  /** Records that the work has failed. If a loss or a close has stopped it, another host may do the job instead. */
  fail(): void {
    if (this.#isOutermost && sparesWork(this.loss?.reason)) this.#group.isReleased = true
  }

  /** Ends the block. The last block releases the lock, or keeps it for its minimum hold if the work has started. */
  finish(done: () => void): void {
    const { isReleased, running } = this.#group
    running.delete(this)
    if (running.size === 0 && !isReleased && this.held.isWorking) return this.held.finish(done)
    return this.#releaseIfUnused(done)
  }

  #releaseIfUnused(done: () => void): void {
    const { running } = this.#group
    const [first] = running
    const isUnused = first === undefined || (running.size === 1 && first.#hasReleased)
    return isUnused ? this.held.release(done) : done()
  }
}
