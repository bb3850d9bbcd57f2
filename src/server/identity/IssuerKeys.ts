/**
 * Caches one issuer's signing keys. A single fiber downloads the keys periodically. It downloads them early if a token
 * names an unknown key, which happens after a key rotation. Downloads are at least ten seconds apart, regardless of
 * what callers send. If the issuer is down, the cached keys stay usable until they reach their maximum age, also
 * across a restart of the node.
 */
import { Clock, Deferred, Effect, Latch, type Scope } from "effect"
import { createLocalJWKSet, type JWTVerifyGetKey } from "jose"
import { overloaded } from "../../api/OverloadLimits.ts"
import type { Overloaded } from "../../api/Problems.ts"
import type { PublishedKeys } from "./IssuerClient.ts"
import type { SavedKeys } from "./IssuerKeysFile.ts"

export interface SigningKey {
  /** Set when the issuer no longer publishes this signing key. */
  isWithdrawn: boolean
}

/** A member of the issuer's key set. Members may share an ID or a signing key. */
export interface Candidate {
  readonly kid: unknown
  /** Rejects unless the member suits a token's key ID and algorithm. */
  readonly select: JWTVerifyGetKey
  readonly signingKey: SigningKey
}

const fetchIntervalMillisMin = 10_000
const refreshMillisMax = 300_000

/** The maximum number of unknown key IDs tracked. Callers can send arbitrary IDs, so memory use must be bounded. */
const requestedMax = 100

/** How far the wall clock may have moved back since keys were saved. Beyond that, their age is unknown. */
const clockStepMillisMax = 60_000

interface Options {
  readonly name: string
  readonly fetch: Effect.Effect<PublishedKeys, string>
  readonly ageMillisMax: number
  /** The keys that an earlier process downloaded. */
  readonly saved: Effect.Effect<SavedKeys | undefined>
  readonly save: (keys: SavedKeys) => void
}

export class IssuerKeys {
  readonly #options: Options
  readonly #clock: Clock.Clock
  /** The cached signing keys, by thumbprint. A key keeps the same object across downloads. */
  #keys = new Map<string, SigningKey>()
  #candidates: ReadonlyArray<Candidate> = []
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
      Effect.tap((keys) => Effect.forkScoped(Effect.map(options.saved, (saved) => keys.#restore(saved)))),
      Effect.tap((keys) => Effect.forkScoped(Effect.forever(keys.#refresh())))
    )

  get name(): string {
    return this.#options.name
  }

  /** The `iss` claim of the issuer's new tokens; null until the node has keys. */
  get iss(): string | null {
    return this.#iss
  }

  /** The time since the keys were downloaded; infinite without keys. */
  get ageMillis(): number {
    return this.#now() - this.#fetchedAt
  }

  /** Whether the keys are younger than their maximum age. */
  get isFresh(): boolean {
    return this.ageMillis < this.#options.ageMillisMax
  }

  /** Whether the latest known key set has this ID, even if the set is too old to be used. */
  has(kid: string | undefined): boolean {
    return this.#withId(kid).length > 0
  }

  /**
   * Returns the keys with this ID, or all keys for a token without an ID. The result is empty if the issuer has no such
   * key. Fails if the node cannot currently tell whether the key exists.
   */
  find(kid: string | undefined): Effect.Effect<ReadonlyArray<Candidate>, Overloaded> {
    return Effect.suspend(() => {
      if ((this.isFresh && this.has(kid)) || this.#next === null) return this.#decide(kid, this.#requested.has(kid))
      if (this.#requested.size < requestedMax) this.#requested.add(kid)
      return Effect.flatMap(this.download(), () => this.#decide(kid, true))
    })
  }

  /** Waits for an early download. Returns false at once if the rate limit prevents one. */
  download(): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      const next = this.#next
      if (next === null) return Effect.succeed(false)
      this.#isWanted.openUnsafe()
      return Effect.as(Deferred.await(next), true)
    })
  }

  #decide(kid: string | undefined, wasRequested: boolean): Effect.Effect<ReadonlyArray<Candidate>, Overloaded> {
    const keys = this.isFresh ? this.#withId(kid) : []
    if (keys.length > 0 || (wasRequested && this.#failure === null)) return Effect.succeed(keys)
    const cause = this.#failure === null
      ? `has not yet checked the issuer ${this.name} for the signing key of this identity token`
      : `cannot download the signing keys of the issuer ${this.name}: see its log`
    return Effect.fail(overloaded("authentication", `This node ${cause}. Nothing was done.`))
  }

  #withId(kid: string | undefined): ReadonlyArray<Candidate> {
    return this.#candidates.filter((candidate) => kid === undefined || candidate.kid === kid)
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

  /** Saved keys never replace downloaded ones, which could bring back a withdrawn key. */
  #restore(saved: SavedKeys | undefined): void {
    if (saved === undefined || this.#iss !== null) return
    const ageMillis = this.#clock.currentTimeMillisUnsafe() - saved.downloadedAt
    if (ageMillis >= -clockStepMillisMax) this.#replace(saved, Math.max(0, ageMillis))
  }

  /** Returns whether the set of signing keys has changed. */
  #replace({ iss, keys }: PublishedKeys, ageMillis: number): boolean {
    const previous = this.#keys
    this.#keys = new Map(keys.map(({ thumbprint }) => [thumbprint, previous.get(thumbprint) ?? { isWithdrawn: false }]))
    this.#candidates = keys.map(({ jwk, thumbprint }) => ({
      kid: jwk["kid"],
      select: createLocalJWKSet({ keys: [jwk] }),
      signingKey: this.#keys.get(thumbprint)!
    }))
    const withdrawn = [...previous].filter(([thumbprint]) => !this.#keys.has(thumbprint))
    for (const [, key] of withdrawn) key.isWithdrawn = true
    this.#iss = iss
    this.#fetchedAt = this.#now() - ageMillis
    return withdrawn.length > 0 || previous.size !== this.#keys.size
  }

  #store(published: PublishedKeys): Effect.Effect<void> {
    const { iss } = published
    const wasCurrent = this.#failure === null && this.#iss === iss
    const isUnchanged = !this.#replace(published, 0) && wasCurrent
    this.#options.save({ ...published, downloadedAt: this.#clock.currentTimeMillisUnsafe() })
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
