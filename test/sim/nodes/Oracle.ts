/**
 * Observes what every node applies. All nodes must apply the same entry at each index and produce the same replies,
 * which must match the specification. The oracle wraps each node's lock store, so it sees the encoded entries.
 *
 * The specification also gives it the state of every lock, against which it checks reads and the grants that clients
 * rely on.
 */
import { Effect, Layer } from "effect"
import * as Codec from "../../../src/node/codec/Codec.ts"
import { type Applied, LockStore } from "../../../src/node/LockStore.ts"
import { isSecureBootstrap } from "../../../src/node/SecureBootstrap.ts"
import type { Entry } from "../../../src/raft/Entry.ts"
import { describeMismatch } from "../../../src/sim/core/SpecConformance.ts"
import type { ReplicatedClock } from "../../../src/sim/invariants/ReplicatedClock.ts"
import type { Holdings } from "../../../src/sim/MutualExclusionChecker.ts"
import { isSame, type World } from "../../../src/sim/World.ts"
import type { LockView } from "../../../src/spec/Commands.ts"
import { withoutReads } from "../../../src/spec/EtcdTransactions.ts"
import { LockSpec } from "../../../src/spec/LockSpec.ts"
import { AccountModel } from "./AccountModel.ts"
import type { LeaseChecker } from "./LeaseChecker.ts"
import { type ObservedLock, ReadChecker } from "./ReadChecker.ts"
import type { ViolationLog } from "./ViolationLog.ts"

interface Known {
  readonly settled: Applied["settled"]
  /** The replies to the entry's access commands, and the digest of the resulting access table. */
  readonly access: string
}

/** What a restore of the state after one entry must respect. */
interface Summary {
  readonly lastToken: number
  readonly ttlMillisMax: number
}

export interface OracleContext {
  readonly violations: ViolationLog
  readonly holdings: Holdings
  readonly leases: LeaseChecker
  readonly clock: ReplicatedClock
  readonly world: World
}

export class Oracle {
  readonly #violations: ViolationLog
  readonly #holdings: Holdings
  readonly #leases: LeaseChecker
  readonly #clock: ReplicatedClock
  readonly #world: World
  readonly accountModel = new AccountModel()
  readonly #spec = new LockSpec(undefined, this.accountModel.limitsOf)
  readonly #reads = new ReadChecker()
  /** The result of each applied entry. Entry i + 1 is at position i. */
  readonly #history: Array<Known> = []
  /** The current lock store of each node. Changes that a harness makes through it bypass the checks. */
  readonly stores = new Map<string, LockStore["Service"]>()
  readonly #summaries: Array<Summary> = []
  /** The locks that are in use after the latest entry. */
  locks: ReadonlyArray<LockView> = []
  grants = 0

  constructor({ leases, clock, holdings, violations, world }: OracleContext) {
    this.#leases = leases
    this.#violations = violations
    this.#holdings = holdings
    this.#clock = clock
    this.#world = world
  }

  /** How many entries the most advanced node has applied. */
  get length(): number {
    return this.#history.length
  }

  get hasSessions(): boolean {
    return this.#spec.hasSessions
  }

  summaryAt(index: number): Summary {
    return this.#summaries[index - 1]!
  }

  /** The lock store of one node, wrapped with the checks. */
  layer(node: string): Layer.Layer<LockStore> {
    const watched = Effect.map(LockStore, (store) => {
      this.stores.set(node, store)
      let last = 0
      return {
        ...store,
        apply: (entry: Entry) => {
          const applied = store.apply(entry)
          this.#violations.check("state machine safety", () => {
            if (entry.index <= last) throw new Error(`${node} applies entry ${entry.index} after entry ${last}`)
            last = entry.index
            this.#applied(node, entry, applied, accessIn(store, applied))
          })
          return applied
        }
      }
    })
    return Layer.provide(Layer.effect(LockStore, watched), LockStore.layer)
  }

  /** Checks the result of a read. `since` is the number of entries applied when the read was requested. */
  seen(lock: string, view: ObservedLock, since: number): void {
    const fault = this.#reads.fault(lock, view, since, this.length)
    if (fault !== undefined) this.#violations.report(`linearizable reads: ${fault}`)
  }

  #applied(node: string, entry: Entry, { access: accessReplies = [], settled }: Applied, access: string): void {
    const { index } = entry
    const known = this.#history[index - 1]
    if (this.#world.committed[index - 1] !== this.#world.canonical(entry)) {
      throw new Error(`${node} applies an entry ${index} that differs from the committed one`)
    }
    if (known === undefined) return this.#first(node, entry, { settled, access }, accessReplies)
    if (known.access !== access) throw new Error(`${node} diverges in keys or permissions at entry ${index}`)
    if (!isSame(known.settled, settled)) throw new Error(`${node} diverges in its replies to entry ${index}`)
  }

  #first(node: string, entry: Entry, known: Known, accessReplies: NonNullable<Applied["access"]>): void {
    const { settled } = known
    if (this.#history.length !== entry.index - 1) throw new Error(`${node} applies ${entry.index} over a gap`)
    this.#history.push(known)
    if (isSecureBootstrap(entry)) this.accountModel.bootstrapped()
    const { access: changes = [], commands, note }: Codec.Batch = entry.payload._tag === "Command"
      ? Codec.batch.decode(entry.payload.bytes)
      : { commands: [], note: undefined }
    const revoked = this.accountModel.apply(changes, accessReplies)
    const expected = this.#spec.apply(entry.time, commands, revoked, note?.wallMillis)
    this.grants += settled.filter(({ reply }) => reply._tag === "Granted").length
    if (!isSame(withoutReads(settled), expected)) {
      throw new Error(describeMismatch(entry.index, commands, settled, expected))
    }
    this.#leases.committed(commands, settled, this.#clock.madeAt(entry) ?? Infinity)
    const names = this.#spec.lockNames()
    const freed = this.locks.flatMap(({ name }) => names.includes(name) ? [] : this.#spec.lock(name))
    this.locks = names.map((name) => this.#spec.lock(name))
    for (const view of [...freed, ...this.locks]) this.#reads.note(entry.index, view.name, view)
    const ttls = this.#spec.sessions().map(({ expires, kept, ttlMs }) => expires ?? kept ? 0 : ttlMs)
    this.#summaries.push({ lastToken: this.#spec.lastToken, ttlMillisMax: Math.max(0, ...ttls) })
    const isHeld = (lock: string, token: number) => this.#spec.check(lock, token)
    this.#leases.ended(isHeld)
    this.#holdings.expectHeld(isHeld)
  }
}

const accessIn = (store: LockStore["Service"], { access }: Applied): string =>
  access === undefined ? "" : `${JSON.stringify(access)} ${store.access().digest()}`
