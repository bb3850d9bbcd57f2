/**
 * The actions that the pure Raft core asks the node to perform, in order.
 *
 * A `Send` message may be sent immediately. A `SendAfterSync` message is sent only after all earlier `Persist` and
 * `InstallSnapshot` actions are durable (figure 2: "respond to RPCs after updating on stable storage").
 */
import { Data } from "effect"
import type { Entry, LogIndex, Term } from "./Entry.ts"
import type { NodeId } from "./Membership.ts"
import type { RaftMessage } from "./RaftMessage.ts"
import type { Snapshot } from "./SnapshotMetadata.ts"

/** The term and the vote, which must survive a crash along with the log (figure 2, "persistent state"). */
export interface HardState {
  readonly term: Term
  readonly votedFor: NodeId | null
}

/** Why a leader has stepped down within its term. */
export type StepDownReason = "no-quorum" | "blocked" | "disk-full" | "disk-hung" | "diverged" | "removed"

export type Action = Data.TaggedEnum<{
  PersistHardState: { readonly hardState: HardState }
  /** Store these entries. They replace any stored entries at or after the first new index. The list is never empty. */
  PersistEntries: { readonly entries: ReadonlyArray<Entry> }
  Send: { readonly to: NodeId; readonly message: RaftMessage }
  SendAfterSync: { readonly to: NodeId; readonly message: RaftMessage }
  /** Send this message together with the snapshot's bytes. If sending fails, the node reports `SnapshotFailed`. */
  SendSnapshot: { readonly to: NodeId; readonly message: Extract<RaftMessage, { _tag: "InstallSnapshot" }> }
  /**
   * Durably adopt the received snapshot and load its state. Unless the `keepsLog` flag is set, delete the whole log and
   * restart it after the snapshot. If the node crashes between these steps, the next start completes the installation.
   */
  InstallSnapshot: { readonly snapshot: Snapshot; readonly keepsLog: boolean }
  /** Delete the entries up to `to`, which a local snapshot covers. */
  CompactLog: { readonly to: LogIndex }
  /**
   * Restart the election timer. The timeout is normally a full random timeout, but is short after a leader disconnect.
   */
  ArmElectionTimer: { readonly arming: number; readonly after: "timeout" | "lost-leader" }
  /** Entries up to `index` are committed: apply those that are not applied yet. */
  Commit: { readonly index: LogIndex }
  /** The read may be answered once the state machine has applied `index` (dissertation §6.4). */
  ConfirmRead: { readonly read: number; readonly index: LogIndex }
  /** Log that this leader has stepped down, and which voter it has asked to campaign. */
  SteppedDown: { readonly reason: StepDownReason; readonly successor: NodeId | null }
}>
// On hot paths write the object literal: `taggedEnum` builds a new constructor at every access.
export const Action = Data.taggedEnum<Action>()
