/**
 * Buffers outgoing peer messages, so that each peer gets one socket write per flush. A leader's AppendEntries and
 * snapshot chunks bypass the outbox, because they need backpressure.
 */
import { Effect } from "effect"
import type { NodeId } from "../../raft/Membership.ts"
import type { PeerMessage } from "../../transport/PeerMessage.ts"
import type { Links } from "../../transport/Transport.ts"

export class Outbox {
  #messages = new Map<NodeId, Array<PeerMessage>>()
  #links: Links = closedLinks

  /** The peer connections. Until `attach` is called, all messages are dropped. */
  get links(): Links {
    return this.#links
  }

  get isEmpty(): boolean {
    return this.#messages.size === 0
  }

  /** Sets the peer connections. The transport is opened last, because it needs the node's components to admit peers. */
  attach(links: Links): void {
    this.#links = links
  }

  post(to: NodeId, message: PeerMessage): void {
    const messages = this.#messages.get(to)
    if (messages) messages.push(message)
    else this.#messages.set(to, [message])
  }

  /** Writes to every connection that is ready. The returned effect queues the remaining messages without blocking. */
  flush(): Effect.Effect<void> {
    const batches = this.#messages
    this.#messages = new Map()
    const offers: Array<Effect.Effect<void>> = []
    for (const [to, messages] of batches) {
      if (this.#links.write([to], messages).length > 0) offers.push(this.#links.offer(to, messages))
    }
    return offers.length === 0 ? Effect.void : Effect.all(offers, { discard: true })
  }
}

const closedLinks: Links = {
  offer: () => Effect.void,
  send: () => Effect.void,
  write: () => [],
  setPeers: () => Effect.void,
  reachedAddresses: () => [],
  setSharedAddresses: () => {}
}
