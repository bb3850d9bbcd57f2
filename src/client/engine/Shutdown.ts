/**
 * The steps in which a client closes. It reports all locks as lost, waits at most one TTL for the work under them, and
 * ends its sessions so that other clients need not wait for the TTL.
 *
 * Work that runs longer keeps its lock: the engine then continues in the background until that work has ended, without
 * keeping the process alive.
 */
import { Clock, Context, Effect, Exit, Scope } from "effect"
import type { BackgroundClock } from "../BackgroundClock.ts"
import type { Block } from "./Block.ts"
import { releaseMillisMax } from "./Cleanup.ts"
import type { PendingCalls } from "./PendingCalls.ts"
import type { SessionPool } from "./SessionPool.ts"

/** The blocks of the `withLock`, `withLocks` and `lead` calls around the current effect. */
export const EnclosingWork = Context.Reference<ReadonlyArray<Block>>("client/EnclosingWork", {
  defaultValue: () => []
})

/** How long a closing client waits for the responses to its last releases and `EndSession` requests. */
const cleanupMillisMax = 1_000

export class Shutdown {
  /** Whether `close` has completed. The engine may still be running in the background. */
  isComplete = false
  readonly #calls: PendingCalls
  readonly #sessions: SessionPool
  readonly #background: BackgroundClock
  readonly #scope: Scope.Closeable

  /** `scope` contains the engine's fibers and connections. */
  constructor(calls: PendingCalls, sessions: SessionPool, background: BackgroundClock, scope: Scope.Closeable) {
    this.#calls = calls
    this.#sessions = sessions
    this.#background = background
    this.#scope = scope
  }

  isWorking(blocks: ReadonlyArray<Block>): boolean {
    return blocks.some((block) => block.grant.session.calls === this.#calls && block.isWorking)
  }

  readonly drain: Effect.Effect<void> = Effect.flatMap(EnclosingWork, (blocks) => {
    this.#sessions.close()
    if (this.isWorking(blocks)) return Effect.void
    return Effect.provideService(this.#sessions.drained, Clock.Clock, this.#background.clock)
  })

  readonly halt: Effect.Effect<void> = Effect.suspend(() => {
    this.#calls.close()
    return Scope.close(this.#scope, Exit.void)
  })

  readonly close: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const sessions = this.#sessions
    yield* this.drain
    yield* this.#awaitCleanup(Math.min(cleanupMillisMax, sessions.closeDeadline - this.#calls.now))
    this.isComplete = true
    if (!sessions.hasWork) return yield* this.halt
    this.#background.unref()
    const lastCleanup = Effect.andThen(sessions.workEnded, this.#awaitCleanup(releaseMillisMax))
    yield* Effect.forkDetach(Effect.andThen(lastCleanup, this.halt))
  })

  #awaitCleanup(millis: number): Effect.Effect<void> {
    return Effect.callback<void>((resume) => {
      // Yielding lets the connection write a last report of losses.
      if (!this.#sessions.cleanup.wait(() => resume(Effect.void))) resume(Effect.yieldNow)
    }).pipe(Effect.timeoutOption(Math.max(0, millis)), Effect.asVoid)
  }
}
