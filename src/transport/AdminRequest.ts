/**
 * The schemas of administrative requests (membership changes and leadership transfers) and of their outcomes.
 */
import { Schema } from "effect"
import { Term } from "../raft/Entry.ts"
import { NodeId } from "../raft/Membership.ts"
import { Change } from "../raft/MembershipChanges.ts"

export const AdminRequest = Schema.TaggedUnion({
  /** A membership change. */
  Change: { change: Change },
  /** A leadership transfer to the given node. If `to` is null, the most up-to-date voter is chosen. */
  Transfer: { to: Schema.NullOr(NodeId) }
})
export type AdminRequest = typeof AdminRequest.Type

export const AdminRefusal = Schema.Literals([
  "in-progress",
  "no-such-member",
  "already-member",
  "address-in-use",
  "last-voter",
  "not-a-voter",
  "unreachable"
])
export type AdminRefusal = typeof AdminRefusal.Type

export const AdminOutcome = Schema.TaggedUnion({
  /** The change is committed. Includes the current leader and its term. */
  Done: { leaderId: NodeId, term: Term },
  /** The leader rejected the request. Nothing was changed. */
  Refused: { reason: AdminRefusal },
  /** The receiving node is not the leader. Nothing was changed. */
  NotLeader: {},
  /** There was no leader. Nothing was changed. */
  NoLeader: {},
  /** The connection to the leader was lost, so the change may or may not take effect. */
  Unknown: {}
})
export type AdminOutcome = typeof AdminOutcome.Type
