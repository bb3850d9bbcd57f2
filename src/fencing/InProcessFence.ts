/**
 * An in-process fence. It records the highest token for each resource and rejects lower ones. A holder with a higher
 * token waits until holders with lower tokens are done, so an old holder never acts after a new one has started.
 *
 * The fence is lost when the process exits, so persistent data needs a fence where it is stored. Evicting a resource
 * never admits an old token: an unknown resource starts at the highest of all evicted tokens.
 */
import { Deferred, Effect, Schema, type Scope } from "effect"

/**
 * The error for a fencing token that is lower than one already used. The holder of the token has lost the lock,
 * unless `evicted` is set.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { makeFence, StaleToken } from "holdfast/fencing"
 *
 * const fence = makeFence()
 * const write = (token: number) => Effect.scoped(Effect.as(fence.enter("report", token), `written with ${token}`))
 * console.log(await Effect.runPromise(write(34)))
 * const failure: unknown = await Effect.runPromise(write(33)).catch((error: unknown) => error)
 * if (failure instanceof StaleToken) console.log(`${failure.token} is older than ${failure.highest}`)
 * ```
 */
export class StaleToken extends Schema.TaggedError<StaleToken>()("StaleToken", {
  /** The name of the resource. */
  resource: Schema.String,
  /** The rejected token. */
  token: Schema.Int,
  /** The highest token seen so far. */
  highest: Schema.Int,
  /**
   * Set if the fence has no token for the resource, and `highest` belongs to an evicted resource. The lock may still be
   * held, but only a new token can pass.
   */
  evicted: Schema.optionalKey(Schema.Boolean)
}) {
  // Redeclared for programs without `effect`, whose compiler cannot see the fields above.
  declare readonly resource: string
  declare readonly token: number
  declare readonly highest: number
  declare readonly evicted?: boolean

  override get message() {
    if (this.evicted) {
      return `token ${this.token} of ${this.resource} cannot be verified: the fence has evicted tokens up to ` +
        `${this.highest}. Release the lock and acquire it again, or raise resourcesMax`
    }
    return `token ${this.token} of ${this.resource} is out of date: ${this.highest} has been seen`
  }
}

/**
 * Rejects tokens that are lower than the highest token used for the resource.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { type Fence, makeFence } from "holdfast/fencing"
 *
 * const save = (fence: Fence, token: number, text: string) =>
 *   Effect.scoped(Effect.andThen(fence.enter("report", token), Effect.log(`saving ${text}`)))
 * await Effect.runPromise(save(makeFence(), 33, "the new text"))
 * ```
 */
export interface Fence {
  /** Admits the token, or fails with `StaleToken`. Callers with higher tokens wait until this scope closes. */
  readonly enter: (resource: string, token: number) => Effect.Effect<void, StaleToken, Scope.Scope>
}

/**
 * The options of a fence.
 *
 * @example
 * ```ts
 * import { type FenceOptions, makeFence } from "holdfast/fencing"
 *
 * const options: FenceOptions = { resourcesMax: 1_000 }
 * console.log(typeof makeFence(options).enter)
 * ```
 */
export interface FenceOptions {
  /**
   * How many resources the fence tracks. Default: 100,000. Beyond that, it evicts the least recently used one, and an
   * untracked resource needs a token at least as high as every evicted token.
   */
  readonly resourcesMax?: number
}

interface ResourceState {
  highest: number
  /** Whether `highest` comes from evicted resources, and not from a token of this one. */
  isInherited: boolean
  /** The number of admitted callers that are still running. `older` counts those with a token below `highest`. */
  inside: number
  older: number
  readonly waiting: Set<Deferred.Deferred<void>>
}

/**
 * Creates an empty fence.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { makeFence } from "holdfast/fencing"
 *
 * const fence = makeFence()
 * const write = (token: number, text: string) =>
 *   Effect.scoped(Effect.andThen(fence.enter("report", token), Effect.log(`writing ${text}`)))
 * await Effect.runPromise(write(33, "the new text"))
 * ```
 */
export const makeFence = ({ resourcesMax = 100_000 }: FenceOptions = {}): Fence => {
  const cache = new ResourceCache(resourcesMax)

  /** Admits the caller once all callers with lower tokens have finished. Only the wait is interruptible. */
  const pass = (resource: string, token: number, restore: Restore): Effect.Effect<void, StaleToken> =>
    Effect.suspend(() => {
      const state = cache.of(resource)
      if (token < state.highest) {
        return new StaleToken({ resource, token, highest: state.highest, ...state.isInherited && { evicted: true } })
      }
      state.isInherited = false
      if (token > state.highest) {
        state.highest = token
        state.older = state.inside
      }
      if (state.older === 0) {
        state.inside++
        return Effect.void
      }
      const turn = Deferred.makeUnsafe<void>()
      state.waiting.add(turn)
      return restore(Deferred.await(turn)).pipe(
        Effect.ensuring(Effect.sync(() => state.waiting.delete(turn))),
        // An even higher token may have arrived meanwhile.
        Effect.andThen(pass(resource, token, restore))
      )
    })

  const leave = (resource: string, token: number) =>
    Effect.sync(() => {
      const state = cache.of(resource)
      state.inside--
      if (token < state.highest) state.older--
      if (state.older > 0) return
      for (const turn of state.waiting) Deferred.doneUnsafe(turn, Effect.void)
    })

  return {
    enter: (resource, token) =>
      Effect.uninterruptibleMask((restore) =>
        Effect.andThen(pass(resource, token, restore), Effect.addFinalizer(() => leave(resource, token)))
      )
  }
}

type Restore = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

class ResourceCache {
  readonly #resourcesMax: number
  /** The state of each resource, ordered from least to most recently used. */
  readonly #resources = new Map<string, ResourceState>()
  /** The highest token of all evicted resources. */
  #highestEvicted = 0

  constructor(resourcesMax: number) {
    this.#resourcesMax = resourcesMax
  }

  of(resource: string): ResourceState {
    const state = this.#resources.get(resource) ??
      { highest: this.#highestEvicted, isInherited: this.#highestEvicted > 0, inside: 0, older: 0, waiting: new Set() }
    this.#resources.delete(resource)
    this.#resources.set(resource, state)
    if (this.#resources.size > this.#resourcesMax) this.#evictOne(resource)
    return state
  }

  /** Evicts the least recently used resource that is not in use. */
  #evictOne(except: string): void {
    for (const [resource, { highest, inside, waiting }] of this.#resources) {
      if (inside > 0 || waiting.size > 0 || resource === except) continue
      this.#resources.delete(resource)
      this.#highestEvicted = Math.max(this.#highestEvicted, highest)
      return
    }
  }
}
