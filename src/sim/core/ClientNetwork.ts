/**
 * The network between clients and nodes. Requests and responses may be delayed or lost, and requests duplicated. A
 * client that disconnects notifies the node that has its request.
 */
import type { RequestId } from "../../lock/Identifiers.ts"
import type { LockCommand } from "../../lock/LockCommand.ts"
import type { Rng } from "../Rng.ts"
import type { Scenario } from "../Scenario.ts"
import type { Scheduler } from "../VirtualTimeScheduler.ts"
import type { SimNode } from "./SimNode.ts"
import type { Answer } from "./SimReplica.ts"

/** Builds the command that cancels one attempt of a request. */
export type Abandon = (attempt: RequestId) => (request: RequestId) => LockCommand

export interface Call {
  /** Cancels the request if the node has not responded yet. */
  readonly cancel: (abandon: Abandon) => void
}

export class ClientNetwork {
  isPerfect = false
  readonly #scenario: Scenario
  readonly #scheduler: Scheduler
  readonly #rng: Rng

  constructor(scenario: Scenario, scheduler: Scheduler, rng: Rng) {
    this.#scenario = scenario
    this.#scheduler = scheduler
    this.#rng = rng
  }

  call(
    node: SimNode,
    make: (request: RequestId) => LockCommand,
    receive: (answer: Answer) => void,
    abandon: Abandon | undefined
  ): Call {
    const attempts: Array<{ readonly incarnation: number; readonly request: RequestId }> = []
    const arrive = (): void => {
      const request = node.submit(make, (answer) => {
        const isDelivered = this.#transmit(() => receive(answer))
        if (!isDelivered && request !== undefined && abandon !== undefined) this.#cancelAttempt(node, abandon(request))
      })
      if (request !== undefined) attempts.push({ incarnation: node.incarnation, request })
    }
    this.#transmit(arrive)
    if (!this.isPerfect && this.#rng.chance(this.#scenario.clients.duplicateRate)) this.#transmit(arrive)
    return {
      cancel: (abandon) =>
        this.#transmit(() => {
          for (const { incarnation, request } of attempts) {
            if (incarnation === node.incarnation) node.cancel(request, abandon(request))
          }
        })
    }
  }

  /**
   * Simulates a node that notices, after a delay, that its response was not delivered, and cancels the attempt. By then
   * the client may have received a response to another attempt.
   */
  #cancelAttempt(node: SimNode, make: (request: RequestId) => LockCommand): void {
    if (!this.#rng.chance(0.5)) return
    const { incarnation } = node
    this.#scheduler.after(this.#rng.next() * this.#scenario.clients.timeoutMillis * 2, () => {
      if (node.incarnation === incarnation) node.submit(make, () => {})
    })
  }

  /** Delivers a message after a random delay. Returns false if the message is lost. */
  #transmit(run: () => void): boolean {
    const { clients: { lossRate }, delayMillisMax } = this.#scenario
    if (!this.isPerfect && this.#rng.chance(lossRate)) return false
    this.#scheduler.after(this.#rng.next() * (this.isPerfect ? 2 : delayMillisMax), run)
    return true
  }
}
