/**
 * The immutable dependencies that all parts of a node share: configuration, clocks, randomness, instrumentation and a
 * place to run background fibers. It holds no Raft state.
 */
import { Effect, type Fiber, FiberMap, type Scope } from "effect"
import type { NodeConfig } from "../config/NodeConfig.ts"
import type { NodeMetrics } from "./metrics/NodeMetrics.ts"
import type { RequestTraces } from "./tracing/RequestTraces.ts"

export interface Environment {
  readonly config: NodeConfig["Service"]
  /** Monotonic time in milliseconds. */
  readonly now: () => number
  /** Wall-clock time, for display only. No decision depends on it. */
  readonly wallNow: () => number
  /** A random number in [0, 1). */
  readonly random: () => number
  readonly metrics: NodeMetrics
  /** Null if tracing is disabled. */
  readonly traces: RequestTraces | null
  readonly fibers: Fibers
}

/** Supervised background fibers. A defect in any of these fibers stops the node, so that no failure goes unnoticed. */
export interface Fibers {
  /** Forks a fiber that lives until the current scope closes. */
  readonly forkScoped: <R>(
    effect: Effect.Effect<unknown, never, R>
  ) => Effect.Effect<Fiber.Fiber<unknown>, never, R | Scope.Scope>
  /** Forks a named fiber that may live as long as the node. Interrupts any earlier fiber with the same name. */
  readonly run: (name: string, effect: Effect.Effect<unknown>) => Effect.Effect<void>
  readonly interrupt: (name: string) => Effect.Effect<void>
  /** Interrupts all named fibers. */
  readonly interruptAll: Effect.Effect<void>
}

export const makeFibers = (
  onDefect: (defect: unknown) => Effect.Effect<unknown>
): Effect.Effect<Fibers, never, Scope.Scope> =>
  Effect.map(FiberMap.make<string>(), (named): Fibers => ({
    forkScoped: (effect) => Effect.forkScoped(Effect.tapDefect(effect, onDefect), { startImmediately: true }),
    run: (name, effect) => Effect.asVoid(FiberMap.run(named, name, Effect.tapDefect(effect, onDefect))),
    interrupt: (name) => FiberMap.remove(named, name),
    interruptAll: FiberMap.clear(named)
  }))
