/**
 * The pauses, failures and silences from which a loss is diagnosed. Recording them takes no I/O or timer.
 */
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import { isProxyRejection } from "../ClientErrors.ts"
import type { ConnectionFacts, NodeFailure } from "../LossDiagnosis.ts"

/** A tick that is this late shows a pause of the process. */
const pauseMillisMin = 250
const pausesMax = 8
const addressesMax = 64

type Failure = Omit<NodeFailure, "node">

const noLeader: Failure = { kind: "no-leader", text: "no-leader" }

export class Observations {
  /** The open streams and RPC connections. */
  readonly streams = new Set<{ readonly name: string; readonly isLeaderless: boolean }>()
  /** How many batches of outcomes the client has received on its active connections. */
  activeResponses = 0
  /** When any connection last received anything. */
  receivedAt = -Infinity
  /** When each address was last dialed or sent a request. */
  readonly #sentAt = new Map<string, number>()
  readonly #failures = new Map<string, NodeFailure & { readonly at: number }>()
  #pauses: ReadonlyArray<readonly [from: number, to: number]> = []
  #tickAt = Infinity

  /** Records when the driver's next tick is due, and whether the previous one was late. */
  expectTick(at: number, now: number): void {
    this.#pauses = this.#pausesAt(now)
    this.#tickAt = at
  }

  recordFailure(address: string, failure: NodeFailure, at: number): void {
    this.#failures.delete(address)
    this.#failures.set(address, { ...failure, at })
    evictOldest(this.#failures)
  }

  recordSend(address: string, at: number): void {
    evictOldest(this.#sentAt.set(address, at))
  }

  between(renewedAt: number, now: number): ConnectionFacts {
    const overlaps = this.#pausesAt(now).map(([from, to]) => Math.max(0, to - Math.max(from, renewedAt)))
    const failures = new Map<string, NodeFailure>()
    for (const failure of this.#failures.values()) if (failure.at >= renewedAt) failures.set(failure.node, failure)
    for (const { isLeaderless, name: node } of this.streams) {
      if (isLeaderless && failures.get(node)?.kind !== "credentials") failures.set(node, { node, ...noLeader })
    }
    return {
      sinceRenewalMs: Math.max(0, Math.round(now - renewedAt)),
      pauseMs: Math.round(overlaps.reduce((sum, millis) => sum + millis, 0)),
      failures: [...failures.values()],
      silenceMs: now - this.receivedAt,
      silentAddresses: [...this.#sentAt].filter(([, at]) => at > this.receivedAt).map(([address]) => hostOf(address)),
      hasStream: this.streams.size > 0
    }
  }

  /** Includes a tick that is overdue now, because a resumed process may notice the loss first. */
  #pausesAt(now: number): ReadonlyArray<readonly [number, number]> {
    if (now - this.#tickAt < pauseMillisMin) return this.#pauses
    return [...this.#pauses.slice(1 - pausesMax), [this.#tickAt, now]]
  }
}

const evictOldest = (byAddress: Map<string, unknown>): void => {
  if (byAddress.size > addressesMax) byAddress.delete(byAddress.keys().next().value!)
}

/** Reduces a URL to its host and port. */
export const hostOf = (address: string): string => address.replace(/^https?:\/\/([^/ ]+)\S*/, "$1")

/** Classifies an error response. Returns null if it cannot explain a loss. */
export const failureFrom = (problem: Problem, isRenewal: boolean): Failure | null => {
  const { _tag } = problem
  if (_tag === "NoLeader") return noLeader
  if (_tag === "Overloaded") return { kind: "slow", text: "overloaded" }
  if (_tag === "OutcomeUnknown") return { kind: "slow", text: "outcome-unknown" }
  if (_tag === "SessionExpired" && problem.unauthenticated) return { kind: "credentials", text: "unauthenticated" }
  if (!isRenewal) return null
  if (_tag === "Unauthenticated" || _tag === "Forbidden") return { kind: "credentials", text: _tag.toLowerCase() }
  return isProxyRejection(problem) ? { kind: "unreachable", text: "rejected by a proxy" } : null
}
