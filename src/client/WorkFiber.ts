/**
 * The fiber of the work under `withLock`, `withLocks` or `lead`. A loss interrupts it and all its `forkChild` fibers at
 * once, including those that were forked inside `timeout`, `race` or a concurrent `all`.
 *
 * Effect interrupts a fiber's children only after the fiber's own finalizers. A child could therefore keep writing
 * while its parent closes a pool. Without a loss, the work keeps Effect's order.
 */
import { Effect, Exit, Fiber, Scheduler } from "effect"
import type { Block } from "./engine/Block.ts"
import { EnclosingWork } from "./engine/Shutdown.ts"

/** Effect has no public API for these fields. Without them, children are interrupted when their parent ends. */
interface AnyFiber extends Fiber.Fiber<unknown, unknown> {
  readonly _children?: Iterable<AnyFiber>
  readonly _interruptedCause?: unknown
  readonly interruptible?: boolean
}

/** Runs the work of `blocks` inside the blocks `outer`. Completes when the work and its children have ended. */
export const inWorkFiber = <A, E, R>(
  blocks: ReadonlyArray<Block>,
  outer: ReadonlyArray<Block>,
  work: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.withFiber((caller) => {
      const parents = new ParentTracker(caller.getRef(Scheduler.Scheduler))
      const tracked = Effect.provideService(work, Scheduler.Scheduler, parents)
      return Effect.flatMap(Effect.forkDetach(tracked, { startImmediately: true }), (fiber) => {
        // Effect discards the result of an uninterruptible step, which may have been the work's last.
        let mayHaveReturned = false
        const interrupt = () => {
          mayHaveReturned ||= (fiber as AnyFiber).interruptible === false
          parents.interrupt(fiber)
        }
        const interruptOnLoss = (losable: ReadonlyArray<Block>) => {
          for (const { held } of losable) fiber.addObserver(held.onLost(interrupt))
        }
        interruptOnLoss(blocks)
        fiber.addObserver((exit) => {
          parents.end()
          if (Exit.isSuccess(exit) || (mayHaveReturned && Exit.hasInterrupts(exit))) return
          for (const block of blocks) block.fail()
        })
        // Only an interrupted caller depends on the outer locks. A detached fiber may outlast them.
        const stop = () => {
          interruptOnLoss(outer.filter((block) => block.isRunning))
          return Fiber.interrupt(fiber)
        }
        return Effect.flatten(Effect.onInterrupt(restore(Fiber.await(fiber)), stop))
      })
    })
  )

/**
 * Starts a release, and waits for it unless an enclosing lock is lost. During a partition, that wait would delay the
 * finalizers that stop the enclosing work.
 */
export const untilEnclosingLoss = (release: Effect.Effect<unknown>): Effect.Effect<unknown> =>
  Effect.flatMap(EnclosingWork, (outer) => {
    if (outer.length === 0) return release
    const anyLoss = Effect.callback<void>((resume) => {
      const running = outer.filter((block) => block.isRunning)
      const removers = running.map(({ held }) => held.onLost(() => resume(Effect.void)))
      return Effect.sync(() => removers.forEach((remove) => remove()))
    })
    return Effect.raceFirst(release, anyLoss)
  })

/**
 * A scheduler that finds the work's fibers that have children. Combinators run their effects in detached fibers, which
 * no parent lists, but which inherit the scheduler. Unlike the program's detached fibers, they are interrupted together
 * with the work.
 */
class ParentTracker implements Scheduler.Scheduler {
  readonly executionMode: Scheduler.Scheduler["executionMode"]
  readonly #scheduler: Scheduler.Scheduler
  /** The running fibers that have forked children, and whether those children have been interrupted. */
  readonly #parents = new Map<AnyFiber, boolean>()
  #phase: "running" | "lost" | "ended" = "running"

  constructor(scheduler: Scheduler.Scheduler) {
    this.#scheduler = scheduler instanceof ParentTracker ? scheduler.#scheduler : scheduler
    this.executionMode = scheduler.executionMode
  }

  makeDispatcher(): Scheduler.SchedulerDispatcher {
    return this.#scheduler.makeDispatcher()
  }

  shouldYield(fiber: AnyFiber): boolean {
    if (fiber._children !== undefined && this.#phase !== "ended") {
      if (!this.#parents.has(fiber)) {
        this.#parents.set(fiber, false)
        fiber.addObserver(() => this.#parents.delete(fiber))
      }
      // The interruption reaches a fiber later if its caller was running or uninterruptible at the loss.
      if (this.#phase === "lost") this.#passOnInterruption(fiber)
    }
    return this.#scheduler.shouldYield(fiber)
  }

  interrupt(work: AnyFiber): void {
    if (this.#phase !== "running") return
    this.#phase = "lost"
    work.interruptUnsafe()
    for (const fiber of this.#parents.keys()) this.#passOnInterruption(fiber)
  }

  end(): void {
    this.#phase = "ended"
  }

  /** A parent is interrupted first, so that it does not react to the end of a child. */
  #passOnInterruption(fiber: AnyFiber): void {
    if (fiber._interruptedCause === undefined || this.#parents.get(fiber) !== false) return
    this.#parents.set(fiber, true)
    for (const child of Array.from(fiber._children ?? [])) {
      child.interruptUnsafe()
      this.#passOnInterruption(child)
    }
  }
}
