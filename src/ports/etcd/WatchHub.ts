/**
 * Delivers key events to etcd watchers from this node's revision log.
 *
 * Each watcher has a position in the log instead of its own queue, so a slow client uses no extra memory: it falls
 * behind until its position is compacted. After each applied batch, the hub wakes only watchers whose keys changed.
 */
import { Data, Effect } from "effect"
import * as FairScheduler from "../../limiters/FairScheduler.ts"
import type { KeyEvent, KeyRange } from "../../lock/keys/EtcdTxnSchemas.ts"
import { type Backend, type Client, queryLocal } from "./Backend.ts"
import { hiddenLock, validate } from "./Errors.ts"
import type { GrpcError } from "./grpc/GrpcError.ts"
import { authorizeRange } from "./KeyPermissions.ts"
import { prefixOf } from "./KeyRanges.ts"

/** A watcher's position has been compacted. `oldest` is the first revision that can still be watched. */
export class Compacted extends Data.TaggedError("Compacted")<{ readonly oldest: number }> {}

export class Watcher {
  /** The next revision to deliver. All earlier events have been delivered. */
  next: number
  /** The first revision since the watcher's last read that may have changed one of its keys. */
  changedAt = Infinity
  /** Wakes the watcher. Defined only while the watcher is waiting for a change. */
  wake: (() => void) | undefined = undefined

  constructor(from: number) {
    this.next = from
  }
}

const wakeupsPerTurn = 64

/** A watch that starts further back may have to search the whole log, so it first waits for its own turn. */
const recentRevisions = 200

export class WatchHub {
  readonly #backend: Backend
  readonly #takeTurn: FairScheduler.TakeTurn
  readonly #inTurn: FairScheduler.TakeTurn
  readonly #byKey = new Map<string, Set<Watcher>>()
  /** Range watchers, indexed first by the length of the range's prefix and then by the prefix. */
  readonly #byPrefix = new Map<number, Map<string, Set<Watcher>>>()
  /** The revision up to which the hub has notified its watchers of all changes. */
  #revision = 0
  #stopListening: (() => void) | undefined = undefined

  constructor(backend: Backend, takeTurn: FairScheduler.TakeTurn) {
    this.#backend = backend
    this.#takeTurn = takeTurn
    this.#inTurn = FairScheduler.perClient(takeTurn, wakeupsPerTurn)
  }

  /** Returns the revision up to which a watcher has delivered all events. */
  deliveredThrough({ changedAt, next, wake }: Watcher): number {
    return wake !== undefined && changedAt === Infinity ? this.#revision : Math.min(next - 1, this.#revision)
  }

  /** Delivers every event in the key range in order, starting at the watcher's position. */
  follow<E>(
    client: Client,
    range: KeyRange,
    watcher: Watcher,
    deliver: (events: ReadonlyArray<KeyEvent>, revision: number) => Effect.Effect<void, E>
  ): Effect.Effect<never, E | Compacted | GrpcError> {
    const backend = this.#backend
    const { acquirable: _, visible: __, ...bare } = range
    const step = Effect.gen({ self: this }, function*() {
      const account = backend.node.sessionAccount(client.caller)
      const allowed = yield* validate(() => authorizeRange(backend, client, bare))
      watcher.changedAt = Infinity
      const page = yield* queryLocal(backend, { _tag: "KeyEvents", range: allowed, from: watcher.next, ...account })
      if (page.failure === "compacted") return yield* new Compacted({ oldest: page.through + 1 })
      if (page.failure === "hidden") return yield* Effect.fail(hiddenLock())
      if (page.events.length > 0) yield* deliver(page.events, page.through)
      watcher.next = Math.max(watcher.next, page.through + 1)
      return yield* page.more ? FairScheduler.turn(this.#takeTurn) : awaitChange(watcher)
    })
    return Effect.acquireUseRelease(
      Effect.sync(() => this.#add(range, watcher)),
      () => {
        const steps = Effect.forever(step, { disableYield: true })
        const isBehind = this.#revision - watcher.next > recentRevisions
        return isBehind ? Effect.andThen(FairScheduler.turn(this.#takeTurn), steps) : steps
      },
      (remove) => Effect.sync(remove)
    )
  }

  /** Runs `check` now, and after each change of the key or grant of its lock, until it returns a result. */
  recheckOnChange<A>(key: string, check: Effect.Effect<A | undefined>): Effect.Effect<A> {
    const watcher = new Watcher(0)
    const loop = Effect.gen(function*() {
      while (true) {
        watcher.changedAt = Infinity
        const result = yield* check
        if (result !== undefined) return result
        yield* awaitChange(watcher)
      }
    })
    return Effect.acquireUseRelease(Effect.sync(() => this.#add({ start: key }, watcher)), () => loop, Effect.sync)
  }

  /** Registers a watcher, and returns a function that unregisters it. */
  #add(range: KeyRange, watcher: Watcher): () => void {
    if (this.#stopListening === undefined) {
      this.#revision = this.#touched(null).revision
      this.#listen()
    }
    const prefix = prefixOf(range)
    const index = range.end === undefined ? this.#byKey : this.#byPrefix.get(prefix.length) ?? new Map()
    if (index !== this.#byKey) this.#byPrefix.set(prefix.length, index)
    const watchers: Set<Watcher> = index.get(prefix) ?? new Set()
    index.set(prefix, watchers.add(watcher))
    return () => {
      watchers.delete(watcher)
      if (watchers.size === 0) index.delete(prefix)
      if (index.size === 0 && index !== this.#byKey) this.#byPrefix.delete(prefix.length)
      if (this.#byKey.size + this.#byPrefix.size > 0) return
      this.#stopListening?.()
      this.#stopListening = undefined
    }
  }

  // The query is synchronous, so no entry can be applied between it and the next registration of the listener.
  #touched(after: number | null) {
    return Effect.runSync(queryLocal(this.#backend, { _tag: "TouchedKeys", after }))
  }

  #listen(): void {
    this.#stopListening = this.#backend.node.events.listen(() => {
      const changed = this.#markChanged()
      this.#listen()
      for (const watcher of changed) this.#inTurn(() => watcher.wake?.())
    })
  }

  #markChanged(): ReadonlyArray<Watcher> {
    const { revision, touched } = this.#touched(this.#revision)
    const first = new Map<Set<Watcher>, number>()
    const mark = (watchers: Set<Watcher> | undefined, at: number): void => {
      if (watchers !== undefined && !first.has(watchers)) first.set(watchers, at)
    }
    for (const index of touched === null ? [this.#byKey, ...this.#byPrefix.values()] : []) {
      for (const watchers of index.values()) mark(watchers, this.#revision + 1)
    }
    for (const { keys, revision } of touched ?? []) {
      for (const key of keys) {
        mark(this.#byKey.get(key), revision)
        for (const [length, index] of this.#byPrefix) mark(index.get(key.slice(0, length)), revision)
      }
    }
    this.#revision = revision
    const changed: Array<Watcher> = []
    for (const [watchers, at] of first) {
      for (const watcher of watchers) {
        if (watcher.changedAt === Infinity) changed.push(watcher)
        watcher.changedAt = Math.min(watcher.changedAt, at)
      }
    }
    return changed
  }
}

/** Waits for a change to the watcher's keys, then skips unrelated revisions so that an idle watch is not compacted. */
const awaitChange = (watcher: Watcher): Effect.Effect<void> =>
  Effect.callback((resume) => {
    watcher.wake = () => {
      if (watcher.changedAt === Infinity) return
      watcher.wake = undefined
      watcher.next = Math.max(watcher.next, watcher.changedAt)
      resume(Effect.void)
    }
    watcher.wake()
  })
