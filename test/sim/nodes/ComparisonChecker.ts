/**
 * Checks that the replica comparison raises no false alarm: all nodes send the same hash for the same entry, whether
 * their state comes from the log or from a snapshot, and no healthy node considers itself diverged.
 */
import { SessionHash } from "../../../src/lock/Identifiers.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import type { PeerMessage } from "../../../src/transport/PeerMessage.ts"
import { phantom } from "../../support/PhantomSession.ts"
import type { NodeHost } from "./NodeHost.ts"

/** Whether the node's state contains the injected alteration. */
export const isAltered = ({ running }: NodeHost): boolean =>
  running?.node.table().hasSession(SessionHash.make(phantom)) === true

export class ComparisonChecker {
  /** The injected divergence. Before its node requests a snapshot, it must have recorded the divergence durably. */
  diverging: { readonly id: NodeId; hasRequestedRepair: boolean } | null = null
  /** Whether the node has sent its altered state to a follower before the detection. Any node may then differ. */
  hasSpread = false
  /** The number of hashes that matched the hash of another node. */
  matches = 0
  readonly #first = new Map<number, { readonly from: NodeId; readonly hash: string }>()

  sends(from: NodeId, message: PeerMessage): void {
    if (from === this.diverging?.id) this.diverging.hasRequestedRepair ||= message._tag === "RepairWanted"
    if (message._tag !== "StateHash" || this.#mayDiffer(from)) return
    const { hash, index } = message
    const first = this.#first.get(index)
    if (first === undefined) this.#first.set(index, { from, hash })
    else if (first.hash !== hash) throw new Error(`${from} and ${first.from} have different hashes at entry ${index}`)
    else if (first.from !== from) this.matches += 1
  }

  turned({ isDiverged, role, self }: RaftState): void {
    if (!isDiverged) return
    if (!this.#mayDiffer(self)) throw new Error(`${self} is healthy, but considers itself diverged`)
    if (role._tag !== "Follower") throw new Error(`${self} has diverged, but is ${role._tag}`)
  }

  #mayDiffer(id: NodeId): boolean {
    return this.hasSpread || id === this.diverging?.id
  }
}
