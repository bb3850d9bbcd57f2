/**
 * Bounds the age of a follower's state with round trips, because a heartbeat does not show how long it was in transit.
 *
 * The leader responds to a probe with its commit index. The probe is *complete* once the follower has applied that
 * index. The state then includes every entry that the leader had committed when the probe was sent.
 */
import { type LogIndex, logIndex } from "../raft/Entry.ts"
import type { NodeId } from "../raft/Membership.ts"
import { isLeading, leaderOf, type RaftState } from "../raft/RaftState.ts"
import type { PeerMessageOf } from "../transport/PeerMessage.ts"
import type { Environment } from "./Environment.ts"
import type { Outbox } from "./peers/Outbox.ts"

/** Beyond this number, the oldest probe is dropped, and its response is ignored. */
const incompleteMax = 256

interface Dependencies {
  readonly env: Pick<Environment, "now">
  readonly outbox: Pick<Outbox, "links" | "post">
  readonly state: () => RaftState
}

export class LeaderProbes {
  readonly #deps: Dependencies
  /** The probes that were sent after the latest complete probe, oldest first. The index is infinite until known. */
  readonly #incomplete: Array<{ readonly sentAt: number; commitIndex: number }> = []
  #asOfMillis: number | null = null
  /** The leader at the end of the previous turn. */
  #leader: NodeId | null = null

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** When the latest complete probe was sent; null before the first. */
  get asOfMillis(): number | null {
    return this.#asOfMillis
  }

  get incompleteCount(): number {
    return this.#incomplete.length
  }

  /** Probes the leader, if there is one. A congested link drops the probe. */
  send(): void {
    const { env, outbox, state } = this.#deps
    const leader = leaderOf(state())
    if (leader === null || leader === state().self) return
    const sentAt = Math.floor(env.now())
    if (this.#incomplete.push({ sentAt, commitIndex: Infinity }) > incompleteMax) this.#incomplete.shift()
    outbox.links.write([leader], [{ _tag: "Probe", sentAt }])
  }

  receive(from: NodeId, message: PeerMessageOf<"Probe" | "ProbeResponse">): void {
    const [state, { sentAt }] = [this.#deps.state(), message]
    const { term } = state
    if (message._tag === "ProbeResponse") {
      const probe = this.#incomplete.find((sent) => sent.sentAt === sentAt)
      if (probe !== undefined && message.term >= term) probe.commitIndex = message.commitIndex
    } else if (isLeading(state)) {
      // As with ReadIndex, a new leader's commit index is valid only from its first entry on (§8).
      const commitIndex = logIndex(Math.max(state.commitIndex, state.role.opening))
      this.#deps.outbox.post(from, { _tag: "ProbeResponse", sentAt, term, commitIndex })
    }
  }

  /**
   * Records the last applied index at the end of a turn. If the leader is this node, `announcedAtMillis`, the
   * arrival of the latest applied heartbeat, takes the place of a probe.
   */
  applied(index: LogIndex, announcedAtMillis: number): void {
    const leader = leaderOf(this.#deps.state())
    if (leader !== this.#leader) this.send()
    this.#leader = leader
    if (leader === this.#deps.state().self) {
      this.#asOfMillis = announcedAtMillis
      if (this.#incomplete.length > 0) this.#incomplete.length = 0
    } else if (this.#incomplete.length > 0) {
      const count = this.#incomplete.findLastIndex(({ commitIndex }) => commitIndex <= index) + 1
      this.#asOfMillis = this.#incomplete.splice(0, count).at(-1)?.sentAt ?? this.#asOfMillis
    }
  }
}
