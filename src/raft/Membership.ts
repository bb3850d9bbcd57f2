/**
 * The cluster ID and the members of the cluster.
 *
 * Each member is bound to the store ID (the identity of its data directory) with which it first connected. A member's
 * votes and acknowledgments count only after a log entry has recorded its store ID; until then it only receives
 * entries. A node whose disk was wiped has lost its votes and entries. It gets a new store ID, and so no longer counts
 * toward a quorum.
 */
import { Schema } from "effect"

/** The name of a node, unique in its cluster. */
export const NodeId = Schema.String.pipe(
  Schema.check(Schema.isPattern(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/)),
  Schema.brand("raft/NodeId")
)
export type NodeId = typeof NodeId.Type

/** The identity of a data directory, chosen at random when the directory is created. */
export const StoreId = Schema.String.pipe(Schema.check(Schema.isBetweenLength(1, 64)), Schema.brand("raft/StoreId"))
export type StoreId = typeof StoreId.Type

/** The identity of a cluster, chosen by the first leader and recorded in the first log entry. */
export const ClusterId = Schema.String.pipe(Schema.check(Schema.isBetweenLength(1, 64)), Schema.brand("raft/ClusterId"))
export type ClusterId = typeof ClusterId.Type

export const Member = Schema.Struct({
  nodeId: NodeId,
  /** The member's Raft address, `host:port`. */
  raft: Schema.String,
  /** False for a learner, which receives the log but does not count toward a quorum. */
  voter: Schema.Boolean,
  /** The ID of the member's data directory; null until a log entry has recorded the ID. */
  storeId: Schema.NullOr(StoreId)
})
export type Member = typeof Member.Type

export const Membership = Schema.Struct({
  clusterId: ClusterId,
  members: Schema.Array(Member)
})
export type Membership = typeof Membership.Type
