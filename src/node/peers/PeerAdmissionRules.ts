/**
 * The two decision tables of peer admission: whether a node admits a peer, and how many peers must reject a node before
 * it stops. `PeerAdmission.ts` and `ShutdownOnRejection.ts` collect the facts; every decision is made here.
 */
import type { Refusal } from "../../transport/Transport.ts"

export type Reason = Refusal["reason"]

/** The admission decision for a peer. The transport has already checked the cluster key, version and node ID. */
export type Decision = Exclude<Reason, "cluster-key" | "version" | "wrong-node"> | "admitted"

/** What this node knows about a connecting peer. */
export interface PeerFacts {
  /** Both nodes have data, from different clusters. */
  readonly isForeign: boolean
  /** The peer's data directory was replaced by an older copy. */
  readonly isStale: boolean
  /** Another process with a different data directory is running under the peer's node ID. */
  readonly isNameInUse: boolean
  readonly status: MembershipStatus
  readonly claim: Claim
}

/** The peer's membership according to this node's log, by node ID and store ID. */
export type MembershipStatus = "member" | "member on another disk" | "removed" | "unknown"

/**
 * Why a non-member may still be admitted: the peer asks to join, or the peer has entries beyond this node's commit
 * index that may make it a member.
 */
export type Claim = "asks to join" | "may be ahead" | "none"

const byStatus: Record<MembershipStatus, Record<Claim, Decision>> = {
  "member": { "asks to join": "admitted", "may be ahead": "admitted", "none": "admitted" },
  "member on another disk": { "asks to join": "admitted", "may be ahead": "admitted", "none": "disk-replaced" },
  // A node that was added and removed before it learned of either would otherwise ask to join forever.
  "removed": { "asks to join": "removed", "may be ahead": "admitted", "none": "removed" },
  "unknown": { "asks to join": "admitted", "may be ahead": "admitted", "none": "unknown-node" }
}

export const decide = (peer: PeerFacts): Decision => {
  if (peer.isForeign) return "wrong-cluster"
  if (peer.isStale) return "gone-back"
  if (peer.isNameInUse) return "name-in-use"
  return byStatus[peer.status][peer.claim]
}

/** The facts about this node that determine whether it stops when peers reject it. */
export interface OwnFacts {
  /** This node's log has no entries. */
  readonly isEmpty: boolean
  /** This node is a member according to its own log. */
  readonly isMember: boolean
  /**
   * Whether the rejections began only recently. If so, the rejecting peers may just be lagging, and may soon learn that
   * this node is a member.
   */
  readonly isRecent: boolean
  /** The quorum size according to this node's log, and according to the configured peers. */
  readonly majority: number
  readonly majorityConfigured: number
  /** The number of other voters, excluding those that connected with an empty log. */
  readonly informed: number
}

const never = Infinity

/**
 * For each rejection reason, how many peers must reject this node before it stops. A single rejection is usually not
 * enough, because the rejecting peer may itself have the wrong data.
 */
export const peersToStop: Record<Reason, (self: OwnFacts) => number> = {
  "disk-replaced": ({ isEmpty, majority }) => isEmpty ? 1 : majority,
  // Lagging peers do not know a new member yet, but will catch up. An empty node needs the vote of every peer to
  // bootstrap a cluster, and a peer that already has a cluster never grants it.
  "unknown-node": ({ isEmpty, isMember, isRecent, majority }) =>
    isEmpty && !isRecent ? 1 : isMember && !isEmpty ? never : majority,
  // The only member of a cluster does not stop because of a single configured peer.
  "wrong-cluster": ({ majority, majorityConfigured }) => Math.max(majority, majorityConfigured),
  // In a two-node cluster one rejection is enough, because there is no other peer. Peers that connected with an empty
  // log know nothing and do not count.
  "removed": ({ informed, majority }) => Math.max(1, Math.min(majority, informed)),
  // The node verifies this against its own log: see `StaleStoreDetector.ts`.
  "gone-back": () => never,
  // The remaining reasons are transient, or an operator fixes them and restarts the node.
  "name-in-use": () => never,
  "cluster-key": () => never,
  "version": () => never,
  "wrong-node": () => never
}
