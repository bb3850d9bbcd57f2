/**
 * Decides when a plain HTTP request is parsed, so that a burst on many connections delays neither Raft nor other
 * clients. Requests that keep or free a lock go first, and new work is scheduled round-robin across clients.
 */
import type { Buffer } from "node:buffer"
import { keyHeader } from "../../api/Authentication.ts"
import type { TakeTurn } from "../../limiters/FairScheduler.ts"
import type { UnreadRequests } from "../../node/admission/UnreadRequests.ts"
import { Pacer, stepsPerMilli } from "../CpuPacer.ts"

/**
 * The cost of a request and its response. Node.js reads a resumed socket only after the time slice, which therefore
 * cannot be limited by elapsed time. Instead, new work is charged a moving average of the cost, within these bounds.
 */
const requestStepsMin = 1_500
const requestStepsMax = 18_000

/** The weight of the latest time slice in that average. */
const sampleWeight = 1 / 8

/** How many connections may be accepted between two time slices. */
export const acceptsPerSliceMax = 64

/** Probes and WebSocket upgrades are not paced. */
const pacedRequest = /^(?:POST \/v1\/|GET \/v1\/lock)/
const keepsOrFreesLock = /^POST \S*\/(?:renew|renew-many|release|end|free)[ ?]/

export interface PacedConnection {
  readonly remoteAddress: string | undefined
  /** Called when the request that had to wait may be parsed. */
  admitted(): void
}

export class RequestPacer {
  readonly #pacer = new Pacer((runSlice) => this.#scheduleSlice(runSlice, acceptsPerSliceMax))
  readonly #takeTurn: TakeTurn
  readonly #now: () => number
  readonly #unread: UnreadRequests
  /** The connections with new work, by client. The first client has the next turn. */
  readonly #waiting = new Map<string, Array<PacedConnection>>()
  #newWorkSteps = requestStepsMin
  #admitted = 0
  #hasAccepted = false

  constructor(takeTurn: TakeTurn, now: () => number, unread: UnreadRequests = new Map()) {
    this.#takeTurn = takeTurn
    this.#now = now
    this.#unread = unread
  }

  connectionAccepted(): void {
    this.#hasAccepted = true
  }

  /** Returns whether the input may be parsed now. If not, the connection is admitted in a later time slice. */
  offer(connection: PacedConnection, input: Buffer): boolean {
    const line = input.toString("latin1", 0, Math.max(0, input.indexOf(carriageReturn)))
    if (!pacedRequest.test(line)) return true
    const isNewWork = !keepsOrFreesLock.test(line)
    if (!this.#pacer.isExhausted) {
      this.#pacer.charge(isNewWork ? this.#newWorkSteps : requestStepsMin)
      return true
    }
    this.#unread.set(connection, this.#now())
    if (isNewWork) this.#enqueue(clientOf(connection, input), connection)
    else this.#pacer.enqueue("normal", () => this.#admit(connection, requestStepsMin))
    return false
  }

  #enqueue(client: string, connection: PacedConnection): void {
    const connections = this.#waiting.get(client) ?? []
    connections.push(connection)
    this.#waiting.set(client, connections)
    this.#pacer.enqueue("bulk", this.#admitNextClient)
  }

  readonly #admitNextClient = (): void => {
    const [client, connections] = this.#waiting.entries().next().value!
    this.#waiting.delete(client)
    if (connections.length > 1) this.#waiting.set(client, connections)
    this.#admit(connections.shift()!, this.#newWorkSteps)
  }

  #admit(connection: PacedConnection, steps: number): void {
    this.#pacer.charge(steps)
    this.#admitted += 1
    this.#unread.delete(connection)
    connection.admitted()
  }

  /**
   * Node.js accepts one connection per iteration of the event loop. With a slice in each iteration, probes and renewals
   * would wait in the kernel's accept queue for as long as the burst lasts.
   */
  #scheduleSlice(runSlice: () => void, acceptsLeft: number): void {
    this.#takeTurn(() => {
      const mayAcceptMore = this.#hasAccepted && acceptsLeft > 0
      this.#hasAccepted = false
      return mayAcceptMore ? this.#scheduleSlice(runSlice, acceptsLeft - 1) : this.#measure(runSlice)
    })
  }

  /** Only the slice's own work counts, so that a flood on another port does not reduce the share of plain HTTP. */
  #measure(runSlice: () => void): void {
    const [since, admittedBefore] = [this.#now(), this.#admitted]
    runSlice()
    const count = this.#admitted - admittedBefore
    const record = () => {
      // The commit and the response roughly double the cost.
      const steps = 2 * stepsPerMilli * (this.#now() - since) / count
      const sample = Math.min(requestStepsMax, Math.max(requestStepsMin, steps))
      this.#newWorkSteps += sampleWeight * (sample - this.#newWorkSteps)
    }
    // Promises run after the `nextTick` callbacks, in which Node.js reads the requests and starts their handlers.
    void Promise.resolve().then(record)
  }
}

const carriageReturn = 13
const identifyingHeaders = new RegExp(`^(?:user-agent|holdfast-client|authorization|${keyHeader}):.*`, "gim")
const inspectedBytesMax = 2_048

/** Approximates the request's flow before authentication. A client that varies its headers gains only more turns. */
const clientOf = ({ remoteAddress }: PacedConnection, input: Buffer): string =>
  [remoteAddress, ...input.toString("latin1", 0, inspectedBytesMax).match(identifyingHeaders) ?? []].join("\n")
