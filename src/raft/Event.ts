/**
 * The input events of the Raft core, such as received messages, timers and completed syncs. Only events change the Raft
 * state.
 */
import { Data } from "effect"
import type { LogIndex, Term } from "./Entry.ts"
import type { NodeId, StoreId } from "./Membership.ts"
import type { Change } from "./MembershipChanges.ts"
import type { RaftMessage } from "./RaftMessage.ts"
import type { Impairments } from "./RaftState.ts"
import type { Snapshot } from "./SnapshotMetadata.ts"

export type Event = Data.TaggedEnum<{
  Received: { readonly from: NodeId; readonly message: RaftMessage }
  /**
   * The leader has sent nothing for the minimum election timeout, so this node may now grant votes (dissertation
   * §4.2.3).
   */
  LeaderSilent: { readonly arming: number }
  /**
   * This node's randomized election timeout has passed (§5.2). Ignored if the timer has been restarted since. A node
   * that waits for its disk does not campaign.
   */
  ElectionTimedOut: { readonly arming: number; readonly waitsForDisk?: boolean }
  /** Fires once per heartbeat interval, and at no other time, because the quorum check measures time by it. */
  HeartbeatDue: { readonly term: Term }
  /** The leader must send an extra heartbeat, so that the followers learn of a commit without delay. */
  AnnouncementDue: { readonly term: Term }
  /** The leader must check that a quorum still responds. Fires once per election timeout (dissertation §6.2). */
  QuorumCheckDue: { readonly term: Term }
  /** A batch of commands to append as one entry, with the time of the replicated clock. */
  Proposed: { readonly bytes: Uint8Array<ArrayBuffer>; readonly time: number }
  /** Advances the replicated clock with an entry that has no other content. */
  ClockMoved: { readonly bytes: Uint8Array<ArrayBuffer>; readonly time: number }
  /**
   * A request to transfer leadership to the given voter. If `to` is null, the leader chooses its successor.
   * `extraChecks` gives a transfer with a slow link or disk that many more quorum checks to complete.
   */
  TransferRequested: { readonly to: NodeId | null; readonly extraChecks?: number }
  /** An operator requests a new cluster. */
  BootstrapRequested: {}
  /** That request has ended. */
  BootstrapCanceled: {}
  /** A node with log entries has contacted this node. */
  ClusterFound: {}
  /** An operator requests a membership change. */
  ChangeRequested: { readonly change: Change }
  /** A client requests a linearizable read. `read` is a sequence number assigned by the node. */
  ReadRequested: { readonly read: number }
  /** The entries up to `index`, appended in `term`, are durable on this node's disk. */
  Persisted: { readonly term: Term; readonly index: LogIndex }
  /** This node's disk or write queue is full, or a write has taken a long time. Precedes each `QuorumCheckDue`. */
  DiskStalled: { readonly term: Term; readonly condition: DiskCondition }
  /** This node has written a durable snapshot of its applied state (§7). */
  SnapshotTaken: { readonly snapshot: Snapshot }
  /** The snapshot up to `index` could not be sent to the peer. */
  SnapshotFailed: { readonly peer: NodeId; readonly index: LogIndex }
  /** A majority of the voters agrees on a state that differs from this node's. */
  Diverged: {}
  /** A snapshot of that majority has been fetched and verified. */
  RepairFetched: { readonly snapshot: Snapshot }
  /** That snapshot has durably replaced the diverged state. */
  Repaired: {}
  /** The follower `by` has received a pre-vote request from `peer`, which is running and has lost its leader. */
  CampaignReported: { readonly peer: NodeId; readonly by: NodeId }
  /** The health reports of the other voters have changed. */
  HealthChanged: { readonly impairments: Impairments }
  /**
   * The connections to the peer are established in both directions. From now on, all messages from this peer's node ID
   * must come from the data directory with this store ID.
   */
  PeerConnected: {
    readonly peer: NodeId
    readonly storeId: StoreId
    readonly hasEntries: boolean
    /**
     * The peer's Raft address (`host:port`) if the peer has a new disk and asks to join; otherwise null. A peer keeps
     * asking to join until a membership in its own log lists its store ID.
     */
    readonly joins: string | null
    /** The node IDs in the peer's `peers` setting. */
    readonly listed: ReadonlyArray<NodeId>
  }
  /** The connection to a peer is lost. If the peer was the leader, this is the first sign of a leader failure. */
  PeerDisconnected: { readonly peer: NodeId }
}>
// On hot paths write the object literal: `taggedEnum` builds a new constructor at every access.
export const Event = Data.taggedEnum<Event>()

/** Why a write has not completed, in order of severity. */
export type DiskCondition = "hung" | "full"
