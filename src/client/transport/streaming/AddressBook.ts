/**
 * Records what each address of a client has led to, and proposes moves to a better connection: from plain HTTP to a
 * stream, from a follower to the leader, and away from a node that is not ready. A proposal that fails is repeated with
 * a backoff.
 */
import type { Move, NextMove } from "../ClientTransport.ts"
import type { NodeEvent } from "./Messages.ts"

/** How long an address that does not serve the streaming API is used only for plain HTTP. */
const httpOnlyMillis = 60_000

const retryMillisMin = 1_000
const nodeRetryMillisMax = 8_000

/** After this many upgrades of a working HTTP connection have failed, a proxy presumably drops them. */
const failuresMax = 2

type Entry =
  /** Behind a load balancer, the next connection may reach another node. */
  | { readonly _tag: "Streams"; readonly nodeId: string }
  | { readonly _tag: "Http"; readonly failures: number; readonly until: number }

export class AddressBook {
  readonly #now: () => number
  readonly #entries = new Map<string, Entry>()
  #addresses: ReadonlyArray<string>

  constructor(addresses: ReadonlyArray<string>, now: () => number) {
    this.#addresses = addresses
    this.#now = now
  }

  /** Replaces the addresses after a DNS lookup. */
  update(addresses: ReadonlyArray<string>): void {
    this.#addresses = addresses
    for (const known of this.#entries.keys()) if (!addresses.includes(known)) this.#entries.delete(known)
  }

  /** Whether any address served a stream when it was last reached. */
  get hasStreamed(): boolean {
    return [...this.#entries.values()].some(({ _tag }) => _tag === "Streams")
  }

  usesHttp(address: string): boolean {
    return this.#entries.get(address)?._tag === "Http"
  }

  isHttpOnly(address: string): boolean {
    const entry = this.#entries.get(address)
    return entry?._tag === "Http" && this.#now() < entry.until
  }

  streamed(address: string, nodeId: string): void {
    this.#entries.set(address, { _tag: "Streams", nodeId })
  }

  /** Records that an address serves HTTP, but did not open a stream. */
  failed(address: string, { isDefinite, isUpgrade }: { isDefinite: boolean; isUpgrade: boolean }): void {
    const entry = this.#entries.get(address)
    const failures = Number(isUpgrade) + (entry?._tag === "Http" ? entry.failures : 0)
    const until = isDefinite || failures >= failuresMax ? this.#now() + httpOnlyMillis : -Infinity
    this.#entries.set(address, { _tag: "Http", failures, until })
  }

  movesFromHttp(address: string): NextMove {
    const isDue = this.#backoff(retryMillisMin, httpOnlyMillis)
    const move: Move = { addresses: [address], needsStream: true, accepts: (link) => link.isReady === true }
    return () => !this.isHttpOnly(address) && isDue() ? move : null
  }

  movesFromStream(address: string, connection: { readonly node: NodeEvent }): NextMove {
    let { node } = connection
    let isDue = this.#backoff(0, nodeRetryMillisMax)
    return (avoided) => {
      if (node !== connection.node) isDue = this.#backoff(0, nodeRetryMillisMax)
      node = connection.node
      const move = node.ready ? this.#toLeader(address, node, avoided) : this.#awayFrom(address, node)
      return move !== null && isDue() ? move : null
    }
  }

  #toLeader(address: string, { leaderId, nodeId }: NodeEvent, avoided: string | undefined): Move | null {
    if (leaderId === null || leaderId === nodeId || leaderId === avoided) return null
    const addresses = this.#othersThan(address).filter((other) => {
      const entry = this.#entries.get(other)
      return entry?._tag === "Streams" ? entry.nodeId === leaderId : !this.isHttpOnly(other)
    })
    if (addresses.length === 0) return null
    return { addresses, needsStream: true, accepts: (link) => link.nodeId === leaderId && link.isReady === true }
  }

  #awayFrom(address: string, { nodeId }: NodeEvent): Move {
    const addresses = [...this.#othersThan(address), address]
    return { addresses, avoid: nodeId, accepts: (link) => link.nodeId !== nodeId && link.isReady !== false }
  }

  #othersThan(address: string): ReadonlyArray<string> {
    return this.#addresses.filter((other) => other !== address)
  }

  /** Creates a function that returns true once after the first delay, and then at doubling intervals. */
  #backoff(firstMillis: number, millisMax: number): () => boolean {
    let dueAt = this.#now() + firstMillis
    let attempts = 0
    return () => {
      if (this.#now() < dueAt) return false
      dueAt = this.#now() + Math.min(millisMax, retryMillisMin * 2 ** attempts++)
      return true
    }
  }
}
