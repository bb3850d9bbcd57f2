/**
 * The connection manager's record of one connection, from the start of its dial.
 */
import type { Address } from "./Address.ts"
import { divide, never } from "./Constants.ts"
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
  responseMillis = 0
  pingedAt = -never
  awaitsPong = false
  failedAt = -never
  /** Whether the stream has been open for a while, and has responded to a request. */
  isStable = false
  isOutdated = false
  isDrained = true
  /** Whether the dial has hung for long enough to select HTTP. */
  isHung = false

  constructor(id: number, address: Address, kind: Kind, now: number) {
    this.id = id
    this.address = address
    this.kind = kind
    this.dialedAt = now
  }

  recordResponse(now: number, millis: number): void {
    this.respondedAt = now
    this.responseMillis = divide(3 * this.responseMillis + millis, 4)
  }

  reaches(node: string): boolean {
    return node !== "" && (node === this.state.node || node === this.address.name)
  }
}
