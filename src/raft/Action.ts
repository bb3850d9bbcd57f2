/**
 * The actions that the core asks the shell to perform, in order.
 *
 * `Send` may go out at once. `SendAfterSync` goes out only when every earlier `Persist` and `InstallSnapshot` is on
 * disk (figure 2: "respond to RPCs after updating on stable storage").
 */
import { Data } from "effect"
import type { Entry, LogIndex, Term } from "./Entry.ts"
import type { NodeId } from "./Membership.ts"
import type { RaftMessage } from "./RaftMessage.ts"
import type { Snapshot } from "./Snapshot.ts"

/** What must survive a crash besides the log (figure 2, "persistent state"). */
export interface HardState {
  readonly term: Term
  readonly votedFor: NodeId | null
}

export type Action = Data.TaggedEnum<{
  PersistHardState: { readonly hardState: HardState }
  /** Delete the stored entries from the first entry's index on, then store these. Never empty. */
  PersistEntries: { readonly entries: ReadonlyArray<Entry> }
  Send: { readonly to: NodeId; readonly message: RaftMessage }
  SendAfterSync: { readonly to: NodeId; readonly message: RaftMessage }
  /** Send this message together with the bytes of the snapshot. If that fails, the shell reports `SnapshotFailed`. */
  SendSnapshot: { readonly to: NodeId; readonly message: Extract<RaftMessage, { _tag: "InstallSnapshot" }> }
  /**
   * Durably adopt the received snapshot and load its state. Without `keepsLog` the whole log is deleted and restarts
   * after the snapshot. If the node crashes between these steps, the next start completes the installation.
   */
  InstallSnapshot: { readonly snapshot: Snapshot; readonly keepsLog: boolean }
  /** Delete the entries up to `to`: a snapshot of this node covers them. */
  CompactLog: { readonly to: LogIndex }
  /** Restart the election timer: a full random timeout, or the short delay after a lost leader or a split vote. */
  ArmElectionTimer: { readonly arming: number; readonly after: "timeout" | "lost-leader" }
  /** Entries up to `index` are committed: apply those that are not applied yet. */
  Commit: { readonly index: LogIndex }
  /** These reads may be answered once the state machine has applied `index` (dissertation §6.4). */
  ConfirmRead: { readonly read: number; readonly index: LogIndex }
}>
// On hot paths write the object literal: `taggedEnum` builds a new constructor at every access.
export const Action = Data.taggedEnum<Action>()
