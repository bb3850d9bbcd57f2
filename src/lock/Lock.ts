/**
 * A lock that is in use: its holders, its waiters and its permit limit.
 *
 * All claims (holders, lock-delays and waiters) are in one list: first the held and delayed claims in grant order, then
 * the waiters in arrival order. A grant only moves the boundary between the two parts, so no claim overtakes another.
 * Lookup by (session, owner) or by token is O(1): a short list is scanned, and a long list is indexed. Only `LockState`
 * mutates this record (see `changing`).
 */
import type { Created } from "../data/IntrusiveList.ts"
import type { Claim } from "./Claim.ts"
import type { FencingToken, LockMode, LockName, Owner } from "./Identifiers.ts"
import type { TableRecord } from "./RecordList.ts"
import type { Session } from "./Session.ts"
import { WaitersByDemand } from "./WaitersByDemand.ts"

/**
 * The maximum number of holders and waiters for which a lock uses a linear scan instead of an index. Most locks have a
 * single holder, and a `Map` would cost more than the scan.
 */
const scannedMax = 8

/** Rarely used fields of a `Lock`, kept in a separate object to save memory. */
class RareFields {
  delayed = 0
  delayEnds = 0
  isResized = false
  /** The number of extra permits in use: each grant that takes n permits contributes n - 1. */
  more = 0
  index: Map<FencingToken | string, Claim> | undefined = undefined
  byDemand: WaitersByDemand | undefined = undefined
}

/** The default values of the rarely used fields. Most locks share this object, so it must never be mutated. */
const defaultRareFields: Readonly<RareFields> = new RareFields()

export class Lock implements Created<TableRecord> {
  readonly name: LockName
  /** The total number of permits available to exclusive claims. */
  permits: number
  readonly order: number
  first: Claim | undefined = undefined
  last: Claim | undefined = undefined
  firstWaiting: Claim | undefined = undefined
  /** The number of holders plus the number of active lock-delays. In the lock's list, both precede the waiters. */
  taken = 0
  waiting = 0
  lastToken: FencingToken | undefined = undefined
  older: TableRecord | undefined = undefined
  newer: TableRecord | undefined = undefined
  #rare: Readonly<RareFields> = defaultRareFields

  constructor(name: LockName, permits: number, order: number) {
    this.name = name
    this.permits = permits
    this.order = order
  }

  get delayed(): number {
    return this.#rare.delayed
  }

  /** When the last active lock-delay ends. A lock-delay is never shortened. */
  get delayEnds(): number {
    return this.#rare.delayEnds
  }

  /**
   * Whether the permit limit was changed while the lock was in use. If so, the limit that an acquire requests is
   * ignored in favor of the current limit. The flag lasts until the lock becomes idle.
   */
  get isResized(): boolean {
    return this.#rare.isResized
  }

  resize(permits: number): void {
    this.permits = permits
    this.#mutableRare().isResized = true
  }

  get isIdle(): boolean {
    return this.first === undefined
  }

  /** The mode of the current holders and lock-delays, or undefined if there are none. */
  get mode(): LockMode | undefined {
    return this.taken === 0 ? undefined : this.first!.mode
  }

  /** The number of permits taken, including lock-delays. */
  get permitsTaken(): number {
    return this.taken + this.#rare.more
  }

  /** Whether a request with this mode and permit count is compatible with the current holders. */
  admits({ mode, take }: Pick<Claim, "mode" | "take">): boolean {
    if (this.taken === 0) return true
    return this.mode === mode && (mode === "shared" || this.permitsTaken + take <= this.permits)
  }

  /** Whether the first waiter can be granted now. */
  get admitsNext(): boolean {
    return this.firstWaiting !== undefined && this.admits(this.firstWaiting)
  }

  /** The first waiter of each mode and permit count. The first call indexes the queue, which few locks need. */
  firstWaitersByDemand(): ReadonlyArray<Claim> {
    return (this.#mutableRare().byDemand ??= new WaitersByDemand(this.firstWaiting)).firsts()
  }

  /** Returns the grant or waiter of the given session and owner. */
  find(session: Session, owner: Owner): Claim | undefined {
    const { index } = this.#rare
    if (index !== undefined) return index.get(ownerKey(session, owner))
    for (let claim = this.first; claim !== undefined; claim = claim.next) {
      if (claim.session === session && claim.owner === owner && claim.phase !== "delayed") return claim
    }
    return undefined
  }

  /** The current holder with this token. */
  findHolder(token: FencingToken): Claim | undefined {
    const { index } = this.#rare
    if (index !== undefined) return index.get(token)
    for (let claim = this.first; claim !== this.firstWaiting; claim = claim!.next) {
      if (claim!.token === token && claim!.phase === "held") return claim
    }
    return undefined
  }

  /** Appends a claim to the lock's list: a new waiter, or any claim read from a snapshot. */
  append(claim: Claim): void {
    claim.previous = this.last
    if (this.last === undefined) this.first = claim
    else this.last.next = claim
    this.last = claim
    if (claim.phase === "waiting") {
      this.firstWaiting ??= claim
      this.waiting++
      this.#rare.byDemand?.add(claim)
    } else this.#take(claim, 1)
    const { index } = this.#rare
    if (index !== undefined) enter(index, claim)
    else if (this.taken + this.waiting > scannedMax) this.#mutableRare().index = indexOf(this.first!)
  }

  /** Turns the first waiter into a holder. */
  grantFirst(token: FencingToken): Claim {
    const claim = this.firstWaiting!
    claim.phase = "held"
    claim.token = token
    this.firstWaiting = claim.next
    this.#stopWaiting(claim)
    this.#take(claim, 1)
    this.lastToken = token
    this.#rare.index?.set(token, claim)
    return claim
  }

  /** Starts the lock-delay of an expired grant. The grant keeps its position in the lock's list. */
  delay(claim: Claim, ends: number): void {
    this.#unindex(claim)
    claim.phase = "delayed"
    this.noteDelay(ends)
  }

  /** Records a new lock-delay on this lock. `ends` is the time at which the delay ends. */
  noteDelay(ends: number): void {
    const own = this.#mutableRare()
    own.delayed++
    own.delayEnds = Math.max(own.delayEnds, ends)
  }

  /** Removes a holder, waiter or lock-delay from the lock. */
  remove(claim: Claim): void {
    if (claim.phase === "delayed") this.#mutableRare().delayed--
    else this.#unindex(claim)
    if (claim.phase === "waiting") this.#stopWaiting(claim)
    else this.#take(claim, -1)
    if (this.firstWaiting === claim) this.firstWaiting = claim.next
    this.#unlink(claim)
  }

  #stopWaiting(claim: Claim): void {
    this.waiting--
    this.#rare.byDemand?.remove(claim)
  }

  #take({ take }: Claim, by: 1 | -1): void {
    this.taken += by
    if (take > 1) this.#mutableRare().more += by * (take - 1)
  }

  #unlink(claim: Claim): void {
    if (claim.previous === undefined) this.first = claim.next
    else claim.previous.next = claim.next
    if (claim.next === undefined) this.last = claim.previous
    else claim.next.previous = claim.previous
    claim.previous = undefined
    claim.next = undefined
  }

  #unindex(claim: Claim): void {
    const { index } = this.#rare
    if (index === undefined) return
    index.delete(ownerKey(claim.session, claim.owner))
    if (claim.token !== undefined) index.delete(claim.token)
  }

  #mutableRare(): RareFields {
    if (this.#rare === defaultRareFields) this.#rare = new RareFields()
    return this.#rare
  }
}

// `order` is a number and contains no "/", so the key is unambiguous for any owner.
const ownerKey = (session: Session, owner: Owner): string => `${session.order}/${owner}`

const indexOf = (first: Claim): Map<FencingToken | string, Claim> => {
  const index = new Map<FencingToken | string, Claim>()
  for (let claim: Claim | undefined = first; claim !== undefined; claim = claim.next) enter(index, claim)
  return index
}

const enter = (index: Map<FencingToken | string, Claim>, claim: Claim): void => {
  if (claim.phase === "delayed") return
  index.set(ownerKey(claim.session, claim.owner), claim)
  if (claim.token !== undefined) index.set(claim.token, claim)
}
