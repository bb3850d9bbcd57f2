/**
 * The errors that a node returns to its callers, and the error that stops a node rejected by its peers.
 */
import { Schema } from "effect"
import { NodeId } from "../raft/Membership.ts"

/**
 * A request failed without a reply. With `no-leader` or `overloaded`, the request was not executed. With
 * `outcome-unknown`, it may have been executed, and can be retried with the same request ID.
 */
export class RequestFailed extends Schema.TaggedError<RequestFailed>()("RequestFailed", {
  reason: Schema.Literals(["no-leader", "overloaded", "outcome-unknown"])
}) {}

/** The node cannot provide a snapshot now. `message` gives the reason. */
export class SnapshotRefused extends Schema.TaggedError<SnapshotRefused>()("SnapshotRefused", {
  message: Schema.String
}) {}

/** The cluster rejects this node. `message` includes the remedy. */
export class NodeRefused extends Schema.TaggedError<NodeRefused>()("NodeRefused", {
  by: Schema.Array(NodeId),
  message: Schema.String
}) {}
