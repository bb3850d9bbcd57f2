/**
 * The node's side of the peer handshake: describes this node to its peers, and admits or rejects connecting peers. This
 * module collects the facts and formats the rejection messages; `PeerAdmissionRules.ts` makes the decisions.
 */
import { mayJoin, type NodeConfig } from "../../config/NodeConfig.ts"
import { LogIndex } from "../../raft/Entry.ts"
import type { ClusterId, Member, NodeId } from "../../raft/Membership.ts"
import * as RaftLog from "../../raft/RaftLog.ts"
import { clusterIdOf, configAt, leaderOf, memberOf, type RaftState, wasMember } from "../../raft/RaftState.ts"
import type { Hello, Refusal } from "../../transport/Transport.ts"
import { mayBeAbandonedBootstrap } from "../AbandonedBootstrap.ts"
import { decide, type Decision, type MembershipStatus } from "./PeerAdmissionRules.ts"
import type { Peers } from "./Peers.ts"
import type { StaleStoreDetector } from "./StaleStoreDetector.ts"

interface Dependencies {
  readonly peers: Pick<Peers, "connectedHello">
  readonly staleStores: Pick<StaleStoreDetector, "checkPeer">
  readonly wantsToJoin: boolean
  /** Whether the node has a corrupt log besides the one in use. No new cluster may bootstrap while that log exists. */
  readonly hasCorruptLog?: boolean
}

export class PeerAdmission {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Whether this node asks to join while it is not a voter: see `wantsToJoin`. */
  get wantsToJoin(): boolean {
    return this.#deps.wantsToJoin
  }

  /** Returns the fields of this node's hello message that depend on the Raft state. */
  describeSelf(
    state: RaftState
  ): Pick<Hello, "nodeId" | "storeId" | "clusterId" | "hasEntries" | "lastIndex" | "joins"> {
    return {
      nodeId: state.self,
      storeId: state.storeId,
      clusterId: confirmedClusterId(state),
      hasEntries: state.log.lastIndex > 0 || this.#deps.hasCorruptLog === true,
      lastIndex: state.log.lastIndex,
      // Keep asking until the log lists this store as a voter. The log received so far may be old and name this node's
      // previous store, and lagging peers admit the node only because it asks.
      joins: this.wantsToJoin && !isVoter(state)
    }
  }

  /** Returns the reason to reject a connecting peer, or null to admit the peer. */
  check(state: RaftState, hello: Hello): Refusal | null {
    const clusterId = confirmedClusterId(state)
    const stale = this.#deps.staleStores.checkPeer(state, hello)
    const decision = decide({
      isForeign: clusterId !== null && hello.clusterId !== null && clusterId !== hello.clusterId,
      isStale: stale !== null,
      isNameInUse: this.#isNameInUse(state, hello),
      status: membershipStatus(state, hello),
      claim: hello.joins ? "asks to join" : this.mayBeAhead(state, hello) ? "may be ahead" : "none"
    })
    if (decision === "admitted") return null
    if (decision === "gone-back") return stale
    const refusal = { reason: decision, message: messages[decision](hello, state) }
    return decision === "wrong-cluster" && clusterId !== null
      ? { ...refusal, cluster: { id: clusterId, hasLeader: leaderOf(state) !== null } }
      : refusal
  }

  /**
   * Whether the peer has entries beyond this node's commit index (dissertation §4.1). Such a peer is admitted even if
   * it is not a known member. The newer entries may make it a member, or even the leader. Meanwhile, the Raft core does
   * not count its votes or acknowledgments.
   *
   * If this node is joining and has no cluster yet, any peer with log entries qualifies.
   */
  mayBeAhead(state: RaftState, { hasEntries, lastIndex }: Hello): boolean {
    return hasEntries && (clusterIdOf(state) === null ? this.wantsToJoin : lastIndex > state.commitIndex)
  }

  /**
   * Whether another process is already connected under the peer's node ID. If both were admitted, they would keep
   * replacing each other's connections. The newcomer is rejected, and may retry.
   */
  #isNameInUse(state: RaftState, { nodeId, storeId }: Hello): boolean {
    const current = nodeId === state.self ? state : this.#deps.peers.connectedHello(nodeId)
    return current !== undefined && current.storeId !== storeId
  }
}

/**
 * Decides at startup whether this node asks to join the cluster. A removed node never rejoins automatically. A node
 * asks even if its own log already lists it as a member, because that entry may be uncommitted and the next leader may
 * not have it.
 */
export const wantsToJoin = (config: Pick<NodeConfig["Service"], "bootstrap" | "joins">, state: RaftState): boolean =>
  mayJoin(config) &&
  !(wasMember(state, state.self, state.storeId) && memberOf(state, state.self)?.storeId !== state.storeId)

/** Whether this node is a voter, with its current store ID, according to its own log. */
export const isVoter = (state: RaftState): boolean => {
  const member = memberOf(state, state.self)
  return member?.voter === true && member.storeId === state.storeId
}

/** Whether a committed membership includes this node's current store. */
export const isAdmitted = (state: RaftState): boolean => committedMember(state, state.self)?.storeId === state.storeId

/**
 * Returns a peer's membership status. A peer remains a member until its removal is committed. Until then, the cluster
 * may still need the peer, and the peer has yet to learn of its removal.
 */
export const membershipStatus = (state: RaftState, hello: Hello): MembershipStatus => {
  const { hasEntries, joins, nodeId, storeId } = hello
  const member = memberOf(state, nodeId) ?? committedMember(state, nodeId)
  if (member) return member.storeId === null || member.storeId === storeId ? "member" : "member on another disk"
  const wasRemoved = joins ? wasMember(state, nodeId, storeId) : clusterIdOf(state) !== null && hasEntries
  return wasRemoved ? "removed" : "unknown"
}

const committedMember = (state: RaftState, nodeId: NodeId): Member | undefined =>
  configAt(state, state.commitIndex)?.membership.members.find((member) => member.nodeId === nodeId)

/**
 * Returns this node's cluster ID. Returns null if the node has no cluster, or if its only entry is from a bootstrap
 * that may have been abandoned.
 */
export const confirmedClusterId = (state: RaftState): ClusterId | null =>
  state.commitIndex === 0 && state.log.lastIndex === 1 &&
    mayBeAbandonedBootstrap(RaftLog.slice(state.log, firstIndex, firstIndex))
    ? null
    : clusterIdOf(state)

const firstIndex = LogIndex.make(1)

/** The message for a rejected peer: the cause and the remedy. */
const messages: Record<Exclude<Decision, "admitted" | "gone-back">, (peer: Hello, state: RaftState) => string> = {
  "wrong-cluster": ({ clusterId, nodeId }, state) =>
    `${nodeId} has the data of cluster ${clusterId}, but ${state.self} belongs to cluster ` +
    `${clusterIdOf(state)}: point one of them at the right data directory, or empty the wrong one`,
  "unknown-node": ({ nodeId }, { self }) =>
    `${nodeId} is not a member of the cluster according to ${self}: compare HOLDFAST_PEERS on both ` +
    `nodes, or start ${nodeId} with --join on an empty data directory`,
  "name-in-use": ({ nodeId }) =>
    `the name ${nodeId} is in use by another process with a different data directory. Start this ` +
    "node with another --node-id, or stop the other process first if this one replaces it",
  "removed": ({ nodeId }) =>
    `${nodeId} was removed from its cluster. To add it again, start it on an empty data directory`,
  "disk-replaced": ({ nodeId }) =>
    `disk replaced: ${nodeId} joined the cluster with a different data directory. Restore that ` +
    "directory or, if it is lost, start the node with --rejoin to add it as a new member"
}
