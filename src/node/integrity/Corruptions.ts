/**
 * Reports the corrupt data that this node finds on its disk, and its repair: in the log, as a diagnosis and as metrics.
 */
import { Context, Effect } from "effect"
import type { Environment } from "../Environment.ts"
import { type Diagnosis, diagnosis, duration } from "../health/Diagnosis.ts"

export const stores = ["log", "snapshot"] as const
export type Store = typeof stores[number]

export interface StartupCorruption {
  readonly store: Store
  /** False while the node runs on a new store that the cluster has not admitted yet. */
  readonly hasRejoined: boolean
}

/** The corruption that made this process rejoin its cluster, if any. */
export const StartupCorruption = Context.Reference<StartupCorruption | null>("node/integrity/StartupCorruption", {
  defaultValue: () => null
})

export class Corruptions {
  /** Whether this node has corrupt data besides the store on which it runs. */
  readonly isRejoining: boolean
  readonly #env: Pick<Environment, "config" | "metrics" | "now">
  readonly #unrepaired = new Set<Store>()
  #lastRepair: { readonly store: Store; readonly atMillis: number } | null = null

  constructor(env: Pick<Environment, "config" | "metrics" | "now">, atStartup: StartupCorruption | null) {
    this.#env = env
    this.isRejoining = atStartup?.hasRejoined === false
    if (atStartup !== null) this.add(atStartup.store)
    if (atStartup?.hasRejoined) this.resolve(atStartup.store)
  }

  get hasUnrepaired(): boolean {
    return this.#unrepaired.size > 0
  }

  get diagnoses(): ReadonlyArray<Diagnosis> {
    const text = this.#describe()
    return text === null ? [] : [diagnosis(this.#env.config.nodeId, "corruption", text)]
  }

  /** Records a finding. Repeated findings count once until the store is repaired. */
  add(store: Store): void {
    if (!this.#unrepaired.has(store)) this.#env.metrics.diskCorruptions[store]++
    this.#unrepaired.add(store)
  }

  /** Records that the store is intact. */
  resolve(store: Store): void {
    if (this.isRejoining || !this.#unrepaired.delete(store)) return
    this.#env.metrics.diskRepairs[store]++
    this.#lastRepair = { store, atMillis: this.#env.now() }
  }

  /** Reports a finding, runs its repair, and reports the outcome. */
  repair<E extends Error>(store: Store, reason: string, repair: Effect.Effect<unknown, E>): Effect.Effect<void, E> {
    return Effect.gen({ self: this }, function*() {
      this.add(store)
      yield* Effect.annotateLogs(Effect.logError(`the stored ${store} is corrupt; rewriting it from memory`), {
        reason
      })
      yield* Effect.tapError(
        repair,
        ({ message }) =>
          Effect.annotateLogs(Effect.logError(`failed to rewrite the corrupt ${store}`), { reason: message })
      )
      this.resolve(store)
      yield* Effect.logWarning(`rewrote the corrupt ${store}; check the disk`)
    })
  }

  #describe(): string | null {
    const [store] = this.#unrepaired
    if (store !== undefined) {
      const outlook = this.isRejoining ? "the node is waiting to rejoin as a new member" : "is not repaired yet"
      return `its stored ${store} is corrupt, and ${outlook}`
    }
    if (this.#lastRepair === null) return null
    const agoMillis = this.#env.now() - this.#lastRepair.atMillis
    return agoMillis < reportedForMillis
      ? `its corrupt ${this.#lastRepair.store} was repaired ${duration(agoMillis)} ago; check the disk`
      : null
  }
}

/** A repaired disk is still a failing disk, so the diagnosis lasts long enough for an operator to see it. */
const reportedForMillis = 86_400_000
