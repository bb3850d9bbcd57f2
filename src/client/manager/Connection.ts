/**
 * The connection manager's record of one connection, from the start of its dial.
 */
import type { Address } from "./Address.ts"
import { constants, divide, never } from "./Constants.ts"
import type { Kind, NodeState } from "./Events.ts"

export class Connection {
  readonly id: number
  readonly address: Address
  readonly kind: Kind
  readonly dialedAt: number
  state: NodeState = { node: "", leader: "", isReady: true, idleMillis: never }
  openedAt = never
  respondedAt = -never
  /** A moving average of the response time while the connection was active. */
  #responseMillis = 0
  measuredAt = -never
  pingedAt = -never
  awaitsPong = false
  /** How long the latest pong took. */
  pongMillis = 0
  failedAt = -never
  /** Whether the stream has been open for a while, and has responded to a request. */
  isStable = false
  isOutdated = false
  isDrained = true
  /** Whether the dial has hung for long enough to select HTTP. */
  isHung = false
  /** An extra dial delays no other dial. */
  isExtra = false

  constructor(id: number, address: Address, kind: Kind, now: number) {
    this.id = id
    this.address = address
    this.kind = kind
    this.dialedAt = now
  }

  recordResponse(now: number, millis: number): void {
    // A single stall must not dominate the average.
    this.#responseMillis = divide(3 * this.usualMillis(now) + Math.min(millis, constants.busyTimeoutMillis), 4)
    this.respondedAt = this.measuredAt = now
  }

  /** An old average expires, so that a client on a slow node tries its spare again. */
  usualMillis(now: number): number {
    return now - this.measuredAt < constants.backoffMillisMax ? this.#responseMillis : 0
  }

  reaches(node: string): boolean {
    return node !== "" && (node === this.state.node || node === this.address.name)
  }
}
