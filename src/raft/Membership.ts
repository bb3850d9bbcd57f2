/**
 * The members of the cluster, with the cluster's id. Each member has the store with which it was first seen.
 *
 * A log entry records each member's store ID. Until then the member receives entries, but neither its votes nor its
 * acknowledgements count. So a node whose disk was wiped cannot count after losing its votes and entries.
 */
import { Schema } from "effect"

/** The name of a node, unique in its cluster. */
export const NodeId = Schema.String.pipe(
  Schema.check(Schema.isPattern(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/)),
  Schema.brand("raft/NodeId")
)
export type NodeId = typeof NodeId.Type

/** Chosen at random when a data directory is created, so that each disk has a different ID. */
export const StoreId = Schema.String.pipe(Schema.check(Schema.isBetweenLength(1, 64)), Schema.brand("raft/StoreId"))
export type StoreId = typeof StoreId.Type

/** Chosen by the first leader, in the first entry. */
export const ClusterId = Schema.String.pipe(Schema.check(Schema.isBetweenLength(1, 64)), Schema.brand("raft/ClusterId"))
export type ClusterId = typeof ClusterId.Type

export const Member = Schema.Struct({
  nodeId: NodeId,
  /** The address of its Raft port, `host:port`. */
  raft: Schema.String,
  /** False for a learner, which gets the log but never counts. */
  voter: Schema.Boolean,
  /** Null until an entry has recorded it. */
  storeId: Schema.NullOr(StoreId)
})
export type Member = typeof Member.Type

export const Membership = Schema.Struct({
  clusterId: ClusterId,
  members: Schema.Array(Member)
})
export type Membership = typeof Membership.Type
