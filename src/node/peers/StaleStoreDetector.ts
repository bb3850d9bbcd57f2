/**
 * Detects a stale data directory, one that was replaced by an older copy, on a peer or on this node. Such a directory
 * has lost votes and entries that the cluster relies on (§5.2, §5.4). Peers reject the affected node, and the node
 * stops.
 *
 * A high-water mark records how far a data directory is known to have advanced. A directory never regresses by itself,
 * so a directory that is behind its mark is stale. The leader records marks for itself and its followers, and
 * broadcasts them so that any surviving node can make the check. A mark stays true forever, regardless of who sends it
 * or when.
 *
 * Marks are persisted with the next log write and never cause a sync. A crash can lose recent marks, which only weakens
 * detection.
 */
import { LogIndex } from "../../raft/Entry.ts"
import type { StoreId } from "../../raft/Membership.ts"
import { isLeading, membersOf, type RaftState } from "../../raft/RaftState.ts"
import { peerMarksMax, type Recovered } from "../../storage/LogStore.ts"
import type { PeerMark } from "../../storage/StoreHighWaterMark.ts"
import type { PeerMessageOf } from "../../transport/PeerMessage.ts"
import type { Hello, Refusal } from "../../transport/Transport.ts"
import { NodeRefused } from "../NodeErrors.ts"

export class StaleStoreDetector {
  readonly #ownBoots: number
  /** The high-water mark of each data directory, ordered from least to most recently updated. */
  readonly #marks: Map<StoreId, PeerMark>
  #unwritten = new Map<StoreId, PeerMark>()
  /** Incremented whenever a high-water mark changes. */
  #revision = 1
  #checkedRevision = 0
  #lastBroadcast: (Pick<RaftState, "links" | "term"> & { readonly revision: number }) | null = null

  constructor({ boots, peers }: Pick<Recovered, "boots" | "peers">) {
    this.#ownBoots = boots
    this.#marks = new Map(peers)
  }

  /** Whether a high-water mark has changed since the last `checkSelf`. */
  get hasNewMarks(): boolean {
    return this.#revision !== this.#checkedRevision
  }

  /** A copy of all high-water marks. */
  get marks(): ReadonlyMap<StoreId, PeerMark> {
    return new Map(this.#marks)
  }

  markOf(storeId: StoreId | null): PeerMark | undefined {
    return storeId === null ? undefined : this.#marks.get(storeId)
  }

  /** Raises each field of a data directory's high-water mark to at least the observed value. */
  record(storeId: StoreId, { boots, matchIndex }: PeerMark): void {
    const known = this.#marks.get(storeId)
    if (known !== undefined && known.boots >= boots && known.matchIndex >= matchIndex) return
    const mark: PeerMark = {
      boots: Math.max(known?.boots ?? 0, boots),
      matchIndex: LogIndex.make(Math.max(known?.matchIndex ?? 0, matchIndex))
    }
    this.#revision += 1
    this.#marks.delete(storeId)
    this.#marks.set(storeId, mark)
    this.#unwritten.set(storeId, mark)
    for (const oldest of this.#marks.keys()) {
      if (this.#marks.size <= peerMarksMax) return
      this.#marks.delete(oldest)
      this.#unwritten.delete(oldest)
    }
  }

  /** Returns the high-water marks that have changed since the last call, to be saved with the next log write. */
  takeUnwritten(): ReadonlyMap<StoreId, PeerMark> {
    const marks = this.#unwritten
    if (marks.size === 0) return noMarks
    this.#unwritten = new Map()
    return marks
  }

  /** On a leader, returns a message with all members' high-water marks, or null if the followers are up to date. */
  takeBroadcast(state: RaftState): PeerMessageOf<"Marks"> | null {
    this.#recordProgress(state)
    const { links, term } = state
    const last = this.#lastBroadcast
    if (!isLeading(state) || (last?.revision === this.#revision && last.links === links && last.term === term)) {
      return null
    }
    this.#lastBroadcast = { revision: this.#revision, links, term }
    const marks = membersOf(state).flatMap(({ storeId }) => {
      const mark = this.markOf(storeId)
      return storeId === null || mark === undefined ? [] : [{ ...mark, storeId }]
    })
    return { _tag: "Marks", marks }
  }

  /**
   * Returns a rejection if the peer's data directory is stale, and otherwise null. The rejection includes the
   * high-water mark, and the peer checks the mark again itself. The peer's hello message may be outdated, since the
   * peer may have acknowledged more entries after sending it.
   */
  checkPeer(state: RaftState, hello: Hello): Refusal | null {
    // The marks may lag behind what a follower has just acknowledged.
    this.#recordProgress(state)
    const mark = this.#marks.get(hello.storeId)
    const reason = mark && staleReason(mark, hello)
    return mark && reason !== undefined
      ? { reason: "gone-back", message: staleStoreMessage(hello.nodeId, reason), mark }
      : null
  }

  /** Checks whether this node's data directory is stale, using the high-water marks received from peers. */
  checkSelf(state: RaftState): NodeRefused | null {
    this.#checkedRevision = this.#revision
    return this.checkSelfAgainst(state, this.#marks.get(state.storeId))
  }

  /** Checks whether this node's data directory is behind the given high-water mark, such as one from a rejection. */
  checkSelfAgainst({ log: { lastIndex }, self }: RaftState, mark: PeerMark | undefined): NodeRefused | null {
    const reason = mark && staleReason(mark, { boots: this.#ownBoots, lastIndex })
    return reason === undefined ? null : new NodeRefused({ by: [], message: staleStoreMessage(self, reason) })
  }

  /** On a leader, raises the high-water marks of the leader and its followers to their durable log positions. */
  #recordProgress(state: RaftState): void {
    if (!isLeading(state)) return
    const { commitIndex, role: { persisted, progress } } = state
    const markAt = (index: LogIndex): PeerMark => ({
      boots: 0,
      matchIndex: LogIndex.make(Math.min(index, commitIndex))
    })
    this.record(state.storeId, markAt(persisted))
    for (const { matchIndex, storeId } of progress.values()) {
      if (storeId !== null) this.record(storeId, markAt(matchIndex))
    }
  }
}

const noMarks: ReadonlyMap<StoreId, PeerMark> = new Map()

/** Explains how a data directory is behind its high-water mark, or returns undefined if it is not behind. */
export const staleReason = (mark: PeerMark, reported: Pick<Hello, "boots" | "lastIndex">): string | undefined => {
  if (reported.boots < mark.boots) {
    return `it has been opened ${reported.boots} times, but was previously seen at ${mark.boots}`
  }
  return reported.lastIndex < mark.matchIndex
    ? `its log ends with entry ${reported.lastIndex}, but it has acknowledged entry ${mark.matchIndex}`
    : undefined
}

const staleStoreMessage = (nodeId: string, reason: string): string =>
  `${nodeId} has a stale data directory: ${reason}. The directory is an older copy that lacks data ` +
  "the cluster relies on. Restore the latest copy, or start the node with --rejoin, which moves " +
  "this data aside and joins as a new member"
