/**
 * Caches one issuer's signing keys. A single fiber downloads the keys periodically. It downloads them early if a token
 * names an unknown key, which happens after a key rotation. Downloads are at least ten seconds apart, regardless of
 * what callers send. If the issuer is down, the cached keys stay usable until they reach their maximum age.
 */
import { Clock, Deferred, Effect, Latch, type Scope } from "effect"
import { Overloaded } from "../../api/Problems.ts"
import type { Jwk, PublishedKeys } from "./IssuerClient.ts"

export interface SigningKey {
  readonly jwk: Jwk
  /** Set when the issuer no longer publishes this signing key. */
  isWithdrawn: boolean
}

const fetchIntervalMillisMin = 10_000
const refreshMillisMax = 300_000

/** The maximum number of unknown key IDs tracked. Callers can send arbitrary IDs, so memory use must be bounded. */
const requestedMax = 100

interface Options {
  readonly name: string
  readonly fetch: Effect.Effect<PublishedKeys, string>
  readonly ageMillisMax: number
}

export class IssuerKeys {
  readonly #options: Options
  readonly #clock: Clock.Clock
  /** The cached signing keys, indexed by their JSON text. An unchanged key keeps the same object across downloads. */
  #keys = new Map<string, SigningKey>()
  #iss: string | null = null
  #fetchedAt = -Infinity
  /** Why the latest download failed; null if it succeeded. */
  #failure: string | null = null
  /** Completes when the next key download finishes. Null while the rate limit prevents another download. */
  #next: Deferred.Deferred<void> | null = Deferred.makeUnsafe()
  readonly #isWanted = Latch.makeUnsafe(false)
  /**
   * The key IDs that callers requested before the latest download. If one of these IDs is still unknown, the issuer has
   * no such key.
   */
  readonly #requested = new Set<string | undefined>()

  private constructor(options: Options, clock: Clock.Clock) {
    this.#options = options
    this.#clock = clock
  }

  /** Starts the first key download in the background. A node must be able to start while the issuer is down. */
  static readonly make = (options: Options): Effect.Effect<IssuerKeys, never, Scope.Scope> =>
    Effect.map(Clock.Clock, (clock) => new IssuerKeys(options, clock)).pipe(
      Effect.tap((keys) => Effect.forkScoped(Effect.forever(keys.#refresh())))
    )

  get name(): string {
    return this.#options.name
  }

  /** The `iss` claim of the issuer's tokens; null until the first successful download. */
  get iss(): string | null {
    return this.#iss
  }

  /** Whether the keys are younger than their maximum age. */
  get isFresh(): boolean {
    return this.#now() - this.#fetchedAt < this.#options.ageMillisMax
  }

  /**
   * Returns the signing key with this ID, or null if the issuer has no such key. Fails if the node cannot currently
   * tell whether the key exists.
   */
  find(kid: string | undefined): Effect.Effect<SigningKey | null, Overloaded> {
    return Effect.suspend(() => {
      const next = this.#next
      if (this.#cached(kid) !== null || next === null) return this.#decide(kid, this.#requested.has(kid))
      if (this.#requested.size < requestedMax) this.#requested.add(kid)
      this.#isWanted.openUnsafe()
      return Effect.flatMap(Deferred.await(next), () => this.#decide(kid, true))
    })
  }

  #decide(kid: string | undefined, wasRequested: boolean): Effect.Effect<SigningKey | null, Overloaded> {
    const key = this.#cached(kid)
    if (key !== null || (wasRequested && this.#failure === null)) return Effect.succeed(key)
    const cause = this.#failure === null
      ? `has not yet checked the issuer ${this.name} for the signing key of this identity token`
      : `cannot download the signing keys of the issuer ${this.name}: see its log`
    return Effect.fail(new Overloaded({ detail: `This node ${cause}. Nothing was done.` }))
  }

  /**
   * Looks up a cached key. A token may omit its key ID only if the issuer has a single key (OpenID Connect Core §10.1).
   */
  #cached(kid: string | undefined): SigningKey | null {
    if (!this.isFresh) return null
    const keys = [...this.#keys.values()]
    return keys.find(({ jwk }) => kid === undefined ? keys.length === 1 : jwk["kid"] === kid) ?? null
  }

  /** Downloads the keys once, and then waits until the next download is due. */
  #refresh(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      yield* Effect.matchEffect(this.#options.fetch, {
        onSuccess: (published) => this.#store(published),
        onFailure: (reason) => this.#report(reason)
      })
      const waiting = this.#next!
      this.#next = null
      yield* Deferred.succeed(waiting, undefined)
      yield* Effect.sleep(fetchIntervalMillisMin)
      this.#requested.clear()
      this.#isWanted.closeUnsafe()
      this.#next = Deferred.makeUnsafe()
      if (this.#failure !== null) return
      // Several attempts fit into the maximum age.
      const refreshMillis = Math.min(refreshMillisMax, this.#options.ageMillisMax / 4)
      yield* Effect.timeoutOption(this.#isWanted.await, Math.max(0, refreshMillis - fetchIntervalMillisMin))
    })
  }

  #store({ iss, keys }: PublishedKeys): Effect.Effect<void> {
    const previous = this.#keys
    this.#keys = new Map(keys.map((jwk) => {
      const text = JSON.stringify(jwk)
      return [text, previous.get(text) ?? { jwk, isWithdrawn: false }]
    }))
    const withdrawn = [...previous].filter(([text]) => !this.#keys.has(text))
    for (const [, key] of withdrawn) key.isWithdrawn = true
    const isUnchanged = this.#failure === null && withdrawn.length === 0 && previous.size === this.#keys.size
    this.#iss = iss
    this.#fetchedAt = this.#now()
    this.#failure = null
    return isUnchanged ? Effect.void : Effect.annotateLogs(
      Effect.logInfo("Downloaded the signing keys of an issuer"),
      { issuer: this.name, iss, keys: this.#keys.size }
    )
  }

  /** Logs a failed key download. Downloads are retried indefinitely, so each reason is logged only once. */
  #report(reason: string): Effect.Effect<void> {
    if (reason === this.#failure) return Effect.void
    this.#failure = reason
    const usableForMs = Math.max(0, this.#fetchedAt + this.#options.ageMillisMax - this.#now())
    return Effect.annotateLogs(
      Effect.logWarning("Cannot download the signing keys of an issuer; retrying every 10 seconds"),
      { issuer: this.name, reason, usableForMs }
    )
  }

  #now(): number {
    return Number(this.#clock.monotonicTimeNanosUnsafe() / 1_000_000n)
  }
}
