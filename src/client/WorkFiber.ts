/**
 * The fiber of the work under `withLock`, `withLocks` or `lead`. A loss interrupts it and all its `forkChild` fibers at
 * once.
 *
 * Effect interrupts a fiber's children only after the fiber's own finalizers. A child could therefore keep writing
 * while its parent closes a pool, or waits for an unreachable cluster to release a nested lock.
 */
import { Effect, Fiber } from "effect"
import type { Block } from "./engine/Block.ts"

/** Runs the work of `blocks` inside the blocks `outer`. Completes when the work and its children have ended. */
export const inWorkFiber = <A, E, R>(
  blocks: ReadonlyArray<Block>,
  outer: ReadonlyArray<Block>,
  work: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.flatMap(Effect.forkDetach(work, { startImmediately: true }), (fiber) => {
      const interruptOnLoss = (losable: ReadonlyArray<Block>, fibers: () => Iterable<AnyFiber>) => {
        for (const { held } of losable) fiber.addObserver(held.onLost(() => interruptAll(fibers())))
      }
      interruptOnLoss(blocks, () => [fiber])
      // Only an interrupted caller depends on the outer locks. A detached fiber may outlast them.
      const stop = Effect.withFiber((caller) => {
        interruptOnLoss(outer.filter((block) => block.isRunning), () => [fiber, ...childrenOf(caller)])
        return Fiber.interrupt(fiber)
      })
      return Effect.flatten(Effect.onInterrupt(restore(Fiber.await(fiber)), () => stop))
    })
  )

type AnyFiber = Fiber.Fiber<unknown, unknown>

/** Interrupts each fiber before its children, so that a parent does not react to the end of a child. */
const interruptAll = (fibers: Iterable<AnyFiber>): void => {
  for (const fiber of fibers) {
    const children = childrenOf(fiber)
    fiber.interruptUnsafe()
    interruptAll(children)
  }
}

/** Effect has no public API for this. Without the field, the children are interrupted when their parent ends. */
const childrenOf = (fiber: AnyFiber): ReadonlyArray<AnyFiber> => [
  ...(fiber as { readonly _children?: Iterable<AnyFiber> })._children ?? []
]
