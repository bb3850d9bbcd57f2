/**
 * Checks that the replica comparison raises no false alarm: all nodes send the same hash for the same entry, whether
 * their state comes from the log or from a snapshot, and no healthy node considers itself diverged.
 */
import type { NodeId } from "../../../src/raft/Membership.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import type { PeerMessage } from "../../../src/transport/PeerMessage.ts"

export class ComparisonChecker {
  /** The node into which the run has injected a divergence, if any. */
  diverging: NodeId | null = null
  /** Whether that node has requested a snapshot, by which time it must have recorded its divergence durably. */
  hasRequestedRepair = false
  /** The number of hashes that matched the hash of another node. */
  matches = 0
  readonly #first = new Map<number, { readonly from: NodeId; readonly hash: string }>()

  sends(from: NodeId, message: PeerMessage): void {
    if (message._tag === "RepairWanted") this.hasRequestedRepair = true
    if (message._tag !== "StateHash" || from === this.diverging) return
    const { hash, index } = message
    const first = this.#first.get(index)
    if (first === undefined) this.#first.set(index, { from, hash })
    else if (first.hash !== hash) throw new Error(`${from} and ${first.from} have different hashes at entry ${index}`)
    else if (first.from !== from) this.matches += 1
  }

  turned({ isDiverged, role, self }: RaftState): void {
    if (!isDiverged) return
    if (self !== this.diverging) throw new Error(`${self} is healthy, but considers itself diverged`)
    if (role._tag !== "Follower") throw new Error(`${self} has diverged, but is ${role._tag}`)
  }
}
