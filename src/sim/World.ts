/**
 * The global simulation state that the invariants inspect: every node with its disk, and every entry that was ever
 * committed. The core simulation and the node simulation share this interface.
 */
import type { LockCommand } from "../lock/LockCommand.ts"
import type { Action, HardState } from "../raft/Action.ts"
import type { Entry, LogIndex } from "../raft/Entry.ts"
import type { Member, Membership, NodeId, StoreId } from "../raft/Membership.ts"
import * as RaftLog from "../raft/RaftLog.ts"
import type { RaftMessage } from "../raft/RaftMessage.ts"
import type { Config, RaftState } from "../raft/RaftState.ts"
import type { Snapshot } from "../raft/SnapshotMetadata.ts"

/** The state of a node that survives a crash. */
export interface Disk {
  readonly storeId: StoreId
  readonly hardState: HardState
  readonly log: RaftLog.RaftLog
  /** The newest snapshot. */
  readonly stored: { readonly snapshot: Pick<Snapshot, "index"> } | null
}

export interface ObservedNode {
  readonly id: NodeId
  /** The node's incarnation number, which changes whenever the node restarts. */
  readonly incarnation: number
  /** The member list that the node was started with. */
  readonly members: ReadonlyArray<Member>
  readonly disk: Disk
  /** The node's Raft state, or undefined while the node is down. */
  readonly state: RaftState | undefined
}

export interface World {
  readonly nodes: ReadonlyArray<ObservedNode>
  /** All committed entries, in log order, starting with entry 1. An entry is added when the first node commits it. */
  readonly committed: Array<Entry>
  /** The committed entries that changed the membership. */
  readonly configs: Array<Config>
  /** The global simulation time, which is unaffected by the clock drift of nodes. */
  readonly now: () => number
  /** Returns one canonical object for all copies of an entry, so that invariants can compare entries by identity. */
  readonly canonical: (entry: Entry) => Entry
  readonly commandsOf: (entry: Entry) => ReadonlyArray<LockCommand>
}

export interface Turn<Node extends ObservedNode = ObservedNode> {
  readonly node: Node
  readonly before: RaftState
  readonly after: RaftState
  readonly actions: ReadonlyArray<Action>
}

/** Creates a table in which an invariant records the past. A search that backtracks saves and restores these tables. */
export type NewTable = <Key extends number | string, Value>() => Map<Key, Value>

/** One safety property. Its hooks observe a run, and throw if the property is violated. */
export interface Invariant<Node extends ObservedNode = ObservedNode> {
  readonly name: string
  /** Called after every step of any node. */
  readonly turned?: (turn: Turn<Node>) => void
  /** Called when a node sends a message. */
  readonly sends?: (node: Node, to: NodeId, message: RaftMessage) => void
  /** Called once for each entry, in log order, when the first node commits it. */
  readonly committed?: (entry: Entry, node: Node) => void
  /** Called when a node starts from its disk. */
  readonly restarted?: (node: Node) => void
}

/** Returns the log's entry at an index. A compacted entry is looked up in the list of all committed entries. */
export const entryIn = ({ committed, canonical }: World, log: RaftLog.RaftLog, index: number): Entry | undefined => {
  if (index <= log.start.index) return committed[index - 1]
  const entry = RaftLog.entryAt(log, index as LogIndex)
  return entry && canonical(entry)
}

/** Whether the entry is in the log, or covered by a snapshot. */
export const isOnDisk = ({ canonical }: World, { log, stored }: Disk, entry: Entry): boolean => {
  if (entry.index <= (stored?.snapshot.index ?? 0)) return true
  const found = RaftLog.entryAt(log, entry.index)
  return found !== undefined && canonical(found) === entry
}

export const commit = ({ committed, configs }: World, entry: Entry): void => {
  const { index, payload } = entry
  committed.push(entry)
  if (payload._tag === "Config") configs.push({ index, membership: payload.membership })
}

export const majorityOf = ({ members }: Membership): number =>
  Math.floor(members.filter(({ voter }) => voter).length / 2) + 1

/** Deep equality of plain data, regardless of field order. */
export const isSame = (one: unknown, other: unknown): boolean => {
  if (typeof one !== "object" || typeof other !== "object" || one === null || other === null) return one === other
  const [ofOne, ofOther] = [Object.entries(one), other as Readonly<Record<string, unknown>>]
  return ofOne.length === Object.keys(other).length && ofOne.every(([key, value]) => isSame(value, ofOther[key]))
}

export const fail = (text: string): never => {
  throw new Error(text)
}
