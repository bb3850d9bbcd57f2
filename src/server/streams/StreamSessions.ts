/**
 * The sessions that one stream has used. The table avoids hashing a session ID for each operation, and finds the ID for
 * a revocation notice, which the cluster addresses by hash.
 */
import { Redacted } from "effect"
import { ShortLivedMap } from "../../data/ShortLivedMap.ts"
import type { SessionHash } from "../../lock/Identifiers.ts"
import type { Caller } from "../access/Caller.ts"
import type { Locks } from "../locks/Locks.ts"
import type { SessionHashes } from "../locks/SessionIds.ts"

/** The minimum number of new entries between two sweeps for sessions that have ended. */
export const sweepIntervalMin = 1_024

/** No session has a longer ID, so a longer string is not stored. */
const idLengthMax = 64

export class StreamSessions {
  readonly #locks: Pick<Locks["Service"], "hasSession" | "sessionOf">
  readonly #caller: Caller
  /** Most RPC streams have one session, which a `ShortLivedMap` finds without hashing the ID. */
  readonly #hashes = new ShortLivedMap<string, SessionHashes>()
  readonly #ids = new Map<SessionHash, string>()
  /** The sessions that the last sweep did not find. A follower may not have applied their creation yet. */
  #missing = new Set<SessionHash>()
  #sweepAtSize = sweepIntervalMin

  constructor(locks: Pick<Locks["Service"], "hasSession" | "sessionOf">, caller: Caller) {
    this.#locks = locks
    this.#caller = caller
  }

  hashesOf(id: string): SessionHashes {
    const known = this.#hashes.get(id)
    if (known !== undefined) return known
    const hashes = this.#locks.sessionOf(Redacted.make(id), this.#caller)
    if (id.length > idLengthMax) return hashes
    if (this.#ids.size >= this.#sweepAtSize) this.#sweep()
    this.#ids.set(hashes.session, id)
    if (hashes.fallback === undefined) this.#hashes.set(id, hashes)
    else this.#ids.set(hashes.fallback, id)
    return hashes
  }

  idOf(session: SessionHash): string | undefined {
    return this.#ids.get(session)
  }

  #sweep(): void {
    const missing = new Set<SessionHash>()
    for (const [session, id] of this.#ids) {
      if (this.#locks.hasSession(session)) continue
      if (this.#missing.has(session)) {
        this.#ids.delete(session)
        this.#hashes.delete(id)
      } else missing.add(session)
    }
    this.#missing = missing
    this.#sweepAtSize = this.#ids.size + Math.max(sweepIntervalMin, this.#ids.size - missing.size)
  }
}
