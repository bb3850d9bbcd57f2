/**
 * The simulated disk: the state that survives a crash, and the writes in flight. A snapshot is a separate file, so it
 * may exist before the log refers to it.
 */
import type { HardState } from "../../raft/Action.ts"
import { LogIndex, Term } from "../../raft/Entry.ts"
import { ClusterId, type Member, type NodeId, type StoreId } from "../../raft/Membership.ts"
import * as RaftLog from "../../raft/RaftLog.ts"
import { initial, type RaftState, type Settings } from "../../raft/RaftState.ts"
import type { Snapshot } from "../../raft/SnapshotMetadata.ts"
import type { LogWrite } from "../../storage/LogStore.ts"
import type { Rng } from "../Rng.ts"
import type { Image } from "./SimStateMachine.ts"

/** A snapshot with its bytes. */
export interface Stored {
  readonly snapshot: Snapshot
  readonly image: Image
}

export interface SimDisk {
  readonly storeId: StoreId
  readonly hardState: HardState
  readonly log: RaftLog.RaftLog
  readonly stored: Stored | null
}

export const emptyDisk = (storeId: StoreId): SimDisk => ({
  storeId,
  hardState: { term: Term.make(0), votedFor: null },
  log: RaftLog.empty(),
  stored: null
})

/**
 * Returns the successive disk states of one write. A received snapshot is written first, followed by the term, vote and
 * log in one transaction. A crash can leave the disk in any of these states.
 */
export const stages = (disk: SimDisk, stored: Stored | null, write: LogWrite): ReadonlyArray<SimDisk> => {
  const installed = withNewer(disk, stored ?? undefined)
  const all = { ...installed, ...after(disk, write) }
  return stored === null ? [all] : [installed, all]
}

const after = (
  disk: SimDisk,
  { compactTo, entries, hardState, reset }: LogWrite
): Pick<SimDisk, "hardState" | "log"> => {
  let log = reset ? RaftLog.empty(reset) : disk.log
  const [first] = entries
  if (first) log = RaftLog.append(RaftLog.truncateAfter(log, LogIndex.make(first.index - 1)), entries)
  if (typeof compactTo === "number") log = RaftLog.compact(log, compactTo)
  return { log, hardState: hardState ?? disk.hardState }
}

/** Stores a snapshot, unless the disk already has a snapshot that is at least as new. */
const withNewer = (disk: SimDisk, taken: Stored | undefined): SimDisk =>
  taken && taken.snapshot.index > (disk.stored?.snapshot.index ?? 0) ? { ...disk, stored: taken } : disk

/** The Raft state of a node that starts from this disk. */
export const stateOn = (
  { hardState, log, storeId, stored }: SimDisk,
  self: NodeId,
  initialMembers: ReadonlyArray<Member>,
  settings: Settings
): RaftState =>
  initial({
    self,
    storeId,
    newClusterId: ClusterId.make(`minted-by-${storeId}`),
    initialMembers,
    hardState,
    start: log.start,
    entries: RaftLog.slice(log, LogIndex.make(1), log.lastIndex),
    snapshot: stored?.snapshot ?? null,
    settings
  })

/**
 * Crash recovery. If the snapshot is ahead of the log, the log restarts after the snapshot, and the term is raised to
 * at least the snapshot's term.
 */
export const recovered = (disk: SimDisk): SimDisk => {
  const { hardState, log, stored } = disk
  if (stored === null || RaftLog.termAt(log, stored.snapshot.index) === stored.snapshot.term) return disk
  const { term } = stored.snapshot
  return {
    ...disk,
    hardState: hardState.term < term ? { term, votedFor: null } : hardState,
    log: startingAfter(stored.snapshot)
  }
}

const startingAfter = ({ index, term, time }: Snapshot): RaftLog.RaftLog => RaftLog.empty({ index, term, time })

/** A disk with its writes in flight. Writes complete in order, and a crash leaves any of the intermediate states. */
export class SimWrites {
  /** The state that is guaranteed to survive a crash. */
  disk: SimDisk
  /** The disk states that writes in flight will produce, in order. `#reached` counts the completed states. */
  #pending: ReadonlyArray<SimDisk> = []
  #reached = 0

  constructor(disk: SimDisk) {
    this.disk = disk
  }

  /** Starts a write. Returns a function to call when the write has reached the disk. */
  begin(stored: Stored | null, write: LogWrite): () => void {
    this.#pending = [...this.#pending, ...stages(this.#pending.at(-1) ?? this.disk, stored, write)]
    const end = this.#reached + this.#pending.length
    return () => {
      const count = end - this.#reached
      if (count <= 0) return
      this.disk = this.#pending[count - 1]!
      this.#pending = this.#pending.slice(count)
      this.#reached = end
    }
  }

  /** Stores a snapshot that the node has taken itself. */
  keep(taken: Stored | undefined): void {
    this.disk = withNewer(this.disk, taken)
    this.#pending = this.#pending.map((disk) => withNewer(disk, taken))
  }

  crash(rng: Rng): void {
    this.disk = rng.pick([this.disk, ...this.#pending])
    this.#pending = []
  }
}
