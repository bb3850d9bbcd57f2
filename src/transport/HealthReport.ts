/**
 * What a node periodically reports to its peers about its own speed. The reports guide leader placement, admission
 * control and the diagnosis of slow nodes; safety never depends on them. The field names are part of the protocol.
 */
import { Schema } from "effect"
import { Term } from "../raft/Entry.ts"
import { NodeId } from "../raft/Membership.ts"

/** A limit on new sessions (`node/admission/SessionRejection.ts`). */
const SessionLimit = Schema.Struct({
  isRejecting: Schema.Boolean,
  /** A client with fewer renewals per second is exempt. */
  renewalsMin: Schema.Natural
})
export type SessionLimit = typeof SessionLimit.Type

export const HealthReport = Schema.Struct({
  /** How long a log write takes to become durable. */
  syncMillis: Schema.Natural,
  /** Present while writes fail for lack of space. `syncMillis` then grows as it does for a hung disk. */
  isDiskFull: Schema.optionalKey(Schema.Literal(true)),
  /** Present while writes are suspended because the log was deleted or replaced. `syncMillis` then grows too. */
  isLogLost: Schema.optionalKey(Schema.Literal(true)),
  /** Present while the node's state is being repaired. It cannot become leader until then. */
  isDiverged: Schema.optionalKey(Schema.Literal(true)),
  /** How late the event loop runs timers. */
  lagMillis: Schema.Natural,
  /** Whether the process uses enough CPU time for its own work to explain the lag. */
  isBusy: Schema.Boolean,
  /** Present while a busy process runs all its timers on time. */
  keepsUp: Schema.optionalKey(Schema.Literal(true)),
  /** Present while the event loop has no capacity left. */
  isSaturated: Schema.optionalKey(Schema.Literal(true)),
  /** The number of clients that have renewed a session through this node in the last second, unless it is 0. */
  renewingClients: Schema.optionalKey(Schema.Natural),
  /** Present while the leader limits new sessions. Only the leader reports it. */
  sessionLimit: Schema.optionalKey(SessionLimit),
  leader: Schema.NullOr(NodeId),
  /** The links to all other members. The round trip excludes event loop lag, and is null until it is measured. */
  links: Schema.Array(Schema.Struct({
    peer: NodeId,
    isUp: Schema.Boolean,
    roundTripMillis: Schema.NullOr(Schema.Natural)
  }))
})
export type HealthReport = typeof HealthReport.Type

/** A leadership transfer that the leader of `term` started. */
export const PastTransfer = Schema.Struct({
  term: Term,
  /** The number of automatic transfers in a row, including this one; 0 for an operator's request or a shutdown. */
  automaticCount: Schema.Natural,
  agoMillis: Schema.Natural
})
export type PastTransfer = typeof PastTransfer.Type
