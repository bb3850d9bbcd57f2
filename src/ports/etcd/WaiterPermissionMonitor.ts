/**
 * Removes a waiter from its queue when its account loses the permission to acquire the lock.
 *
 * A client that runs the mutex recipe itself has no open call while it waits, so the node that queued it supervises it.
 * That node may fail. Every node that renews the waiter's lease therefore supervises it too.
 */
import { Effect } from "effect"
import type { SessionHash } from "../../lock/Identifiers.ts"
import { asClient, type Client, leaseSession, localHeader, queryLocal } from "./Backend.ts"
import * as Kv from "./Kv.ts"
import { awaitDeletion, whileAllowed } from "./LockAndElectionServices.ts"
import type { WatchContext } from "./Watch.ts"

/** Starts work that outlives its call. */
export type Fork = (effect: Effect.Effect<void>) => void

/** A check reads every key of a lease, and a client can renew its lease at any rate. */
const checkMillisMin = 1_000

/** A stale node sees no deletions, so it limits each supervision. The next renewal starts a new one. */
const staleSupervisionMillis = 60_000

export class WaiterPermissionMonitor {
  readonly #context: WatchContext
  readonly #fork: Fork
  /** The latest supervision of each key. A key can be created again before its earlier supervision has ended. */
  readonly #supervised = new Map<string, symbol>()
  /** The sessions that are being checked, or were checked recently. */
  readonly #checked = new Set<SessionHash>()

  constructor(context: WatchContext, fork: Fork) {
    this.#context = context
    this.#fork = fork
  }

  /** Supervises a key from this revision until it is deleted. */
  supervise(client: Client, key: Buffer, lock: string, revision: bigint): void {
    if (this.#isExempt(client)) return
    const [context, name, supervision] = [this.#context, key.toString(), Symbol()]
    this.#supervised.set(name, supervision)
    const { freshness } = context.node
    const expired = Effect.repeat(Effect.andThen(freshness.untilStale, Effect.sleep(staleSupervisionMillis)), {
      until: () => freshness.staleness !== null
    })
    this.#fork(
      whileAllowed(context, client, lock, Effect.raceFirst(awaitDeletion(context, client, key, revision), expired))
        .pipe(
          Effect.catchIf(({ status }) => status === "permissionDenied", () => Kv.leaveQueue(context, client, key)),
          Effect.ignore,
          Effect.ensuring(
            Effect.sync(() => this.#supervised.get(name) === supervision && this.#supervised.delete(name))
          )
        )
    )
  }

  /** Starts to supervise the waiters of a lease, unless this node has checked the lease within the last second. */
  adopt(client: Client, lease: bigint): void {
    if (this.#isExempt(client)) return
    const session = leaseSession(this.#context, client, lease)
    if (this.#checked.has(session)) return
    this.#checked.add(session)
    this.#fork(Effect.ensuring(this.#adopt(client, session), Effect.sync(() => this.#checked.delete(session))))
  }

  #adopt(client: Client, session: SessionHash): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const context = this.#context
      const { revision } = yield* localHeader(context)
      const found = context.node.freshness.staleness === null
        ? (yield* queryLocal(context, { _tag: "Session", session })).found
        : yield* Effect.orElseSucceed(asClient(client, context.locks.session(session)), () => null)
      if (found === null) return
      for (const { key, lock, owner } of found.claims) {
        if (key === undefined || key === lock || this.#supervised.has(key)) continue
        const isWaiting = yield* context.locks.isWaiting(lock, session, owner)
        if (isWaiting) this.supervise(client, Buffer.from(key), lock, revision + 1n)
      }
      yield* Effect.sleep(checkMillisMin)
    })
  }

  #isExempt({ caller }: Client): boolean {
    return this.#context.guard?.isExempt(caller) ?? true
  }
}
