/**
 * A client request with its retries. Each attempt may go to a different node, and the first response wins.
 */
import type { RequestId } from "../../lock/Identifiers.ts"
import type { LockCommand } from "../../lock/LockCommand.ts"
import type { LockReply } from "../../lock/LockReply.ts"
import type { Rng } from "../Rng.ts"
import type { Abandon, Call, ClientNetwork } from "./ClientNetwork.ts"
import type { SimNode } from "./SimNode.ts"
import type { Answer } from "./SimReplica.ts"

/** The client's network, clock and timeout, which a request uses to send and retry its attempts. */
export interface RequestContext {
  readonly nodes: ReadonlyArray<SimNode>
  readonly link: ClientNetwork
  readonly rng: Rng
  readonly timeoutMillis: number
  readonly now: () => number
  /** Schedules a callback on the client's clock, deferred while the client is paused. */
  readonly later: (millis: number, run: () => void) => void
  /** Runs a callback now, or when the client's pause ends. */
  readonly whenRunning: (run: () => void) => void
}

export interface RequestSpec {
  readonly make: (request: RequestId) => LockCommand
  /** Called with the first response and the time at which its attempt was sent. */
  readonly onResponse: (reply: LockReply, sentAt: number) => void
  /** Whether the response is no longer needed. */
  readonly isOver: () => boolean
  /** Builds the command that cancels an attempt. Absent if the request cannot be canceled. */
  readonly abandon?: Abandon
}

export class SimRequest {
  readonly #requestContext: RequestContext
  readonly #spec: RequestSpec
  readonly #calls: Array<Call> = []
  #isAnswered = false
  /** The current attempt number. Timers of earlier attempts are ignored. */
  #attempt = 0

  constructor(requestContext: RequestContext, spec: RequestSpec) {
    this.#requestContext = requestContext
    this.#spec = spec
    this.#send()
  }

  /** Cancels all attempts, and ignores any later response. */
  cancel(): void {
    this.#isAnswered = true
    const { abandon } = this.#spec
    if (abandon) { for (const call of this.#calls) call.cancel(abandon) }
  }

  #send(): void {
    if (this.#isAnswered || this.#spec.isOver()) return
    const { whenRunning, later, link, nodes, now, rng, timeoutMillis } = this.#requestContext
    const attempt = this.#attempt += 1
    const sentAt = now()
    // The client usually knows the leader.
    const leader = rng.chance(0.7) ? nodes.find(({ isLeader }) => isLeader) : undefined
    const retry = (): void => {
      if (this.#attempt === attempt) this.#send()
    }
    const receive = (answer: Answer): void =>
      whenRunning(() => {
        if (this.#isAnswered) return
        if (answer._tag === "NotLeader") return later(rng.between(5, 40), retry)
        // A newer attempt has replaced this one.
        if (answer._tag === "Superseded") return
        this.#isAnswered = true
        this.#spec.onResponse(answer, sentAt)
      })
    const { abandon, make } = this.#spec
    this.#calls.push(link.call(leader ?? rng.pick(nodes), make, receive, abandon))
    later(timeoutMillis * (0.5 + rng.next()), retry)
  }
}
