/**
 * The sessions of one client. There is one for each TTL in use, and more only while thousands of acquires wait at
 * once, because the cluster keeps a bounded number of outcomes for each session. A lock with `progress` or `atLeast`
 * has a session of its own.
 */
import { Effect, Latch } from "effect"
import type { AcquireRequest } from "./AcquireRequest.ts"
import { ClientSession } from "./ClientSession.ts"
import type { Engine } from "./Dispatcher.ts"
import { Endings } from "./Endings.ts"

export interface SessionsOptions {
  readonly engine: Engine
  readonly label: string
  readonly fork: (effect: Effect.Effect<void>) => () => void
}

export class Sessions {
  readonly #options: SessionsOptions
  readonly #byTtl = new Map<number, Array<ClientSession>>()

  /** Sessions that the client has given up. The cluster may still keep them. */
  #ended: Array<ClientSession> = []
  readonly endings = new Endings()
  /** The requests that `close` has caused. */
  readonly cleanup = new Endings()

  isClosed = false
  readonly #drained = Latch.makeUnsafe(false)

  constructor(options: SessionsOptions) {
    this.#options = options
  }

  /**
   * A session that can take this acquire. For a named owner it is the one in which that owner holds the lock or waits
   * for it.
   */
  of({ atLeastMillis, name, owner, progressMillis, ttlMillis }: AcquireRequest): ClientSession {
    const all = this.#byTtl.get(ttlMillis) ?? []
    const living = all.filter(({ hasEnded }) => !hasEnded)
    const isForOne = progressMillis !== undefined || atLeastMillis !== undefined
    const shared = !isForOne ? living.filter(({ isForOne }) => !isForOne) : []
    const own = owner === null ? undefined : shared.find(({ claims }) => claims.has(name, owner))
    const usable = own ?? shared.find(({ isUsable }) => isUsable)
    if (usable !== undefined) return usable
    this.#ended = [...this.#ended, ...all].filter(({ isInTheWay }) => isInTheWay)
    const { endings } = this
    const onDrained = () => void this.#drained.openUnsafe()
    const options = { ...this.#options, endings, onDrained, ttlMillis, progressMillis, atLeastMillis }
    const session = new ClientSession(options)
    this.#byTtl.set(ttlMillis, [...living, session])
    return session
  }

  /** The cluster has a notice, which it sends with the answer to a renewal. */
  renewNow(): void {
    for (const session of [...this.#byTtl.values()].flat()) session.renewNow()
  }

  /** Closes all sessions, and rejects further acquires. */
  close(): void {
    this.isClosed = true
    for (const session of this.#all) session.close(this.cleanup)
  }

  /** After `close`, waits until the work under all locks has ended or their leases have expired. */
  readonly drained: Effect.Effect<void> = Effect.suspend(() => {
    const millis = Math.max(0, ...this.#all.map(({ drainMillis }) => drainMillis))
    if (millis === 0) return Effect.void
    this.#drained.closeUnsafe()
    return Effect.raceFirst(Effect.andThen(this.#drained.await, this.drained), Effect.sleep(Math.ceil(millis)))
  })

  get #all(): ReadonlyArray<ClientSession> {
    return [...this.#byTtl.values(), this.#ended].flat()
  }
}
