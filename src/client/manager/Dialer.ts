/**
 * The part of the connection manager that selects the address and the kind of each dial, and spaces the dials while
 * handshakes are unfinished. Every dial of a client starts here.
 */
import { Address } from "./Address.ts"
import { Connection } from "./Connection.ts"
import { clamp, constants, divide, never } from "./Constants.ts"
import type { Action, Failure, Kind, Options } from "./Events.ts"

export class Dialer {
  addresses: ReadonlyArray<Address> = []
  /** The unfinished dials, oldest first. */
  pending: ReadonlyArray<Connection> = []
  /** The address at which the current step has produced evidence about HTTP. Its next dial needs no delay. */
  followUp: Address | null = null
  lastDialAt = 0
  readonly #options: Options
  readonly #actions: Array<Action>
  #seed: number
  #jitter = 0
  #lastId = 0
  #uses = 0
  #hasWarned = false

  constructor(options: Options, actions: Array<Action>) {
    this.#options = options
    this.#actions = actions
    this.#seed = options.seed
  }

  /** Returns a number from 0 to 999, from the MINSTD generator. */
  random(): number {
    this.#seed = this.#seed * 48_271 % 2_147_483_647
    return this.#seed % 1_000
  }

  setAddresses(names: ReadonlyArray<string>): void {
    const known = this.addresses
    this.addresses = names.map((name) => known.find((each) => each.name === name) ?? new Address(name, this.random()))
  }

  /** Puts an address last in the order of selection. */
  demote(address: Address): void {
    address.usedAt = ++this.#uses
  }

  /** Called when the client leaves an address that works. Otherwise, it would use its ordered addresses in turn. */
  restoreOrder(): void {
    if (this.#options.isOrdered !== true) return
    for (const address of this.addresses) address.usedAt = 0
  }

  /** While a quorum works, one of this many addresses responds. Fewer unfinished dials are no evidence of overload. */
  get majority(): number {
    return Math.max(2, divide(this.addresses.length, 2) + 1)
  }

  /** When the unfinished dials allow another. The first `quickDials` follow each other quickly. */
  nextDialAt(quickDials: number, millisMin: number, millisMax: number): number {
    const regular = this.pending.filter(({ isExtra }) => !isExtra)
    const count = regular.length
    if (count === 0) return 0
    const { dialsMax, laterDialMillis, secondDialMillis, thirdDialMillis } = constants
    const usualMillis = count < quickDials ? secondDialMillis : count === quickDials ? thirdDialMillis : laterDialMillis
    const millis = clamp(usualMillis, millisMin, millisMax)
    return count < dialsMax ? regular.at(-1)!.dialedAt + millis + divide(millis * this.#jitter, 2_000) : never
  }

  /** Whether a stream may precede the next regular dial. Handshakes that have hung for long indicate overload. */
  mayDialEarly(now: number): boolean {
    const streams = this.pending.filter(({ kind }) => kind === "stream")
    if (streams.length === 0 || streams.length > this.majority) return false
    const [oldest, latest] = [streams[0]!, streams.at(-1)!]
    return now - oldest.dialedAt < constants.thirdDialMillis && now - latest.dialedAt >= constants.secondDialMillis
  }

  /** Selects the least recently used candidate, and prefers those without one of the avoided connections. */
  select(now: number, candidates: ReadonlyArray<Address>, avoided: ReadonlyArray<Connection>): Address | null {
    const isOrdered = this.#options.isOrdered === true || !this.#options.canStream ||
      this.addresses.some(({ httpUntil }) => now < httpUntil)
    const inUse = (address: Address) => Number(avoided.some((each) => each.address === address))
    const compare = (a: Address, b: Address) =>
      inUse(a) - inUse(b) || a.usedAt - b.usedAt || (isOrdered ? 0 : a.rank - b.rank)
    return candidates.toSorted(compare)[0] ?? null
  }

  /** The kind of dial with which a client that has no working connection continues at this address. */
  kindAt(now: number, address: Address): Kind {
    if (!this.#options.canStream || now < address.httpUntil) return "http"
    const isFirstHanging = !address.hasStreamed && this.pending.some((dial) => dial.address === address)
    const isSuspect = address.keepsFailing || isFirstHanging || this.pending.length >= 2
    const mayProbe = this.#options.canFallBack && address.probeId === 0 && !address.wasProbedLast
    return isSuspect && mayProbe ? "probe" : "stream"
  }

  dial(now: number, address: Address, kind: Kind): Connection {
    const id = ++this.#lastId
    const dial = new Connection(id, address, kind, now)
    this.pending = [...this.pending, dial]
    this.lastDialAt = now
    this.#jitter = this.random()
    this.demote(address)
    address.wasProbedLast = kind === "probe"
    this.#actions.push({ type: "dial", id, address: address.name, kind })
    return dial
  }

  opened(now: number, dial: Connection): void {
    const { address } = dial
    this.#remove(dial)
    dial.openedAt = now
    if (dial.kind === "stream") address.hasStreamed = true
    if (dial.kind !== "probe" || address.probeId > 0) return
    address.probeId = this.#lastId
    address.probeMillis = now - dial.dialedAt
    this.followUp = address
  }

  /** Records a failed dial, or the end of an open connection. */
  closed(now: number, connection: Connection, failure: Failure, confirmMillis: number): void {
    const { address, id } = connection
    this.#remove(connection)
    this.demote(address)
    if (connection.kind !== "stream" || connection.isStable || !this.#options.canFallBack) return
    if (!address.recordFailure(now, id, failure, confirmMillis)) return
    this.#fallBack(now, address, failure !== "unauthenticated")
    // Plain HTTP starts at the first address.
    if (failure === "refused" && this.addresses[0]?.usedAt === 0) {
      address.usedAt = 0
      this.followUp = this.addresses[0]
    }
  }

  /** Ends the dials that have timed out, and selects HTTP where a handshake takes much longer than a probe. */
  expire(now: number): void {
    for (const dial of this.pending) {
      const { address, dialedAt, id, isHung, kind } = dial
      if (now - dialedAt >= constants.dialMillisMax) this.cancel(dial)
      else if (kind === "stream" && !isHung && address.servedHttpBefore(id)) {
        dial.isHung = now - dialedAt >= constants.stableMillis + 4 * address.probeMillis
        if (dial.isHung) this.#fallBack(now, address, true)
      }
    }
  }

  cancel(dial: Connection): void {
    this.#remove(dial)
    this.#actions.push({ type: "close", id: dial.id })
  }

  #remove(dial: Connection): void {
    this.pending = this.pending.filter((other) => other !== dial)
  }

  #fallBack(now: number, address: Address, shouldWarn: boolean): void {
    address.useHttp(now)
    this.followUp = address
    if (!shouldWarn || this.#hasWarned) return
    this.#hasWarned = true
    this.#actions.push({ type: "fallback", address: address.name })
  }
}
