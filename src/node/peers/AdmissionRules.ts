/**
 * The two decision tables of peer admission: whether a node admits a peer, and how many peers must reject a node before
 * it stops. `Admission.ts` and `Rejections.ts` collect the facts; every decision is made here.
 */
import type { Refusal } from "../../transport/Transport.ts"

export type Reason = Refusal["reason"]

/** The transport itself rejects peers for the excluded reasons. */
export type Decision = Exclude<Reason, "cluster-key" | "version" | "wrong-node"> | "admitted"

/** What this node knows about a connecting peer. */
export interface PeerFacts {
  /** Both nodes have data, from different clusters. */
  readonly isForeign: boolean
  /** The peer's store was replaced by an older copy. */
  readonly isStale: boolean
  /** Another process with a different store is running under the peer's name. */
  readonly isNameInUse: boolean
  readonly status: MembershipStatus
  readonly claim: Claim
}

/** What this node's log records about the peer's name and store. */
export type MembershipStatus = "member" | "member on another disk" | "removed" | "unknown"

/**
 * Other grounds for admission: the peer asks to join as a new member, or it has entries that this node does not know
 * to be committed, one of which may make it a member.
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

/** What a node knows about itself when peers reject it. */
export interface OwnFacts {
  /** Its log has no entries. */
  readonly isEmpty: boolean
  /** Its log lists it as a member. */
  readonly isMember: boolean
  /** The rejections began only recently, so lagging peers may still learn of this node. */
  readonly isRecent: boolean
  /** The quorum size according to its log, and according to its configured peers. */
  readonly majority: number
  readonly majorityConfigured: number
  /** The number of other voters, excluding those that connected with an empty log. */
  readonly informed: number
}

const never = Infinity

/** How many peers must give this reason before the node stops. A single peer may itself have the wrong data. */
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
