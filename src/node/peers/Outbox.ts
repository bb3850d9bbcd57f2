/**
 * Collects a turn's outgoing messages, so that each peer gets one socket write per flush. A leader's AppendEntries and
 * snapshot chunks go directly to the links instead, because they need backpressure.
 */
import { Effect } from "effect"
import type { NodeId } from "../../raft/Membership.ts"
import type { PeerMessage } from "../../transport/PeerMessage.ts"
import type { Links } from "../../transport/Transport.ts"

export class Outbox {
  readonly #messages = new Map<NodeId, Array<PeerMessage>>()
  #links: Links = closedLinks

  /** The open transport. Until `attach` is called, it drops all messages. */
  get links(): Links {
    return this.#links
  }

  get isEmpty(): boolean {
    return this.#messages.size === 0
  }

  /** The transport is opened after the node's parts exist, because it calls them to admit peers. */
  attach(links: Links): void {
    this.#links = links
  }

  post(to: NodeId, message: PeerMessage): void {
    const messages = this.#messages.get(to)
    if (messages) messages.push(message)
    else this.#messages.set(to, [message])
  }

  /** Writes what the connections accept right away. The returned effect offers the rest, and never waits. */
  flush(): Effect.Effect<void> {
    if (this.isEmpty) return Effect.void
    const batches = [...this.#messages]
    this.#messages.clear()
    const unwritten = batches.filter(([to, messages]) => this.#links.write([to], messages).length > 0)
    return unwritten.length === 0
      ? Effect.void
      : Effect.forEach(unwritten, ([to, messages]) => this.#links.offer(to, messages), { discard: true })
  }
}

const closedLinks: Links = {
  offer: () => Effect.void,
  send: () => Effect.void,
  write: () => [],
  setPeers: () => Effect.void
}
