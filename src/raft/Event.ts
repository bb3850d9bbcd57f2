/**
 * The inputs of the core: a message was received, a timer fired, a write was synced. Only events change the core's
 * state.
 */
import { Data } from "effect"
import type { Change } from "./Changes.ts"
import type { LogIndex, Term } from "./Entry.ts"
import type { NodeId, StoreId } from "./Membership.ts"
import type { RaftMessage } from "./RaftMessage.ts"
import type { Snapshot } from "./Snapshot.ts"

export type Event = Data.TaggedEnum<{
  Received: { readonly from: NodeId; readonly message: RaftMessage }
  /**
   * The leader has sent nothing for the minimum election timeout, so this node may now vote for another (dissertation
   * §4.2.3).
   */
  LeaderSilent: { readonly arming: number }
  /** This node's own randomized timeout has passed (§5.2). If a newer timer was armed since, this one is stale. */
  ElectionTimedOut: { readonly arming: number }
  HeartbeatDue: { readonly term: Term }
  /** An election timeout has passed since the last check that a quorum responds (dissertation §6.2). */
  QuorumCheckDue: { readonly term: Term }
  /** A batch of commands to append as one entry, with the time of the replicated clock. */
  Proposed: { readonly bytes: Uint8Array<ArrayBuffer>; readonly time: number }
  /** Advances the replicated clock with an entry that has no other content. */
  ClockMoved: { readonly bytes: Uint8Array<ArrayBuffer>; readonly time: number }
  /** The leader should transfer leadership to this voter or, if `to` is null, to the most up-to-date one. */
  TransferRequested: { readonly to: NodeId | null }
  /** An operator wants to change the membership. */
  ChangeRequested: { readonly change: Change }
  /** A client requests a read. `read` is a sequence number that the shell assigns. */
  ReadRequested: { readonly read: number }
  /** Everything up to `index`, appended in `term`, is on this node's own disk. */
  Persisted: { readonly term: Term; readonly index: LogIndex }
  /** This node has a durable snapshot of what it has applied (§7). */
  SnapshotTaken: { readonly snapshot: Snapshot }
  /** The snapshot up to `index` could not be sent to the peer. */
  SnapshotFailed: { readonly peer: NodeId; readonly index: LogIndex }
  /**
   * A two-way link to the peer is established. After this event, no message may arrive that another store sent under
   * the peer's name.
   */
  PeerConnected: {
    readonly peer: NodeId
    readonly storeId: StoreId
    readonly hasEntries: boolean
    /**
     * The Raft address, `host:port`, if the peer has a new disk and asks to join; else null. A node asks until a
     * membership that it knows names its store.
     */
    readonly joins: string | null
    /** The nodes that the peer's settings name; null if it has not reported them. */
    readonly listed: ReadonlyArray<NodeId> | null
  }
  /** The link to a peer is gone. If the peer was the leader, this is the first sign that it may have died. */
  PeerDisconnected: { readonly peer: NodeId }
}>
// On hot paths write the object literal: `taggedEnum` builds a new constructor at every access.
export const Event = Data.taggedEnum<Event>()
