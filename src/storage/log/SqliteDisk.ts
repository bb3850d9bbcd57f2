/**
 * Encodes each change to the log as checksummed rows, and has the log thread store them.
 */
import { Effect } from "effect"
import type { Position } from "../../raft/Entry.ts"
import { peerMarksMax } from "../LogStore.ts"
import type { LogThread } from "./LogThread.ts"
import { checksumOfBoots, checksumOfHardState, checksumOfPeer, checksumOfStart, encodeEntry } from "./Row.ts"
import type { Metadata } from "./thread/Protocol.ts"
import type { Change, Disk, Tail } from "./WritePath.ts"

interface Opened {
  /** How many times the store has been opened, including this time. */
  readonly boots: number
  readonly tail: Tail
  /** The sequence number of the last write. */
  readonly sequence: number
}

export const makeSqliteDisk = (thread: LogThread, opened: Opened): Disk => {
  let { sequence, tail } = opened
  return {
    tail: () => tail,
    positionAt: (index) => Effect.map(thread.call({ _tag: "Position", index }), (position) => position as Position),
    write: (change) => {
      const next = sequence + 1
      const rows = change.entries.map((entry) => encodeEntry(entry, next))
      // The first write records the boot count. That is early enough, because a node acknowledges nothing before it.
      const metadata = metadataOf(change, sequence === opened.sequence ? opened.boots : null, next)
      return Effect.map(thread.call({ _tag: "Write", sequence: next, rows, metadata }), () => {
        sequence = next
        tail = change.tail
      })
    }
  }
}

const metadataOf = (change: Change, boots: number | null, sequence: number): Metadata | null => {
  const { cutAfter, hardState, peers, start } = change
  if (boots === null && hardState === null && cutAfter === null && start === null && peers.size === 0) return null
  return {
    boot: boots === null ? null : [boots, sequence, checksumOfBoots(boots, sequence)],
    hardState: hardState && [hardState.term, hardState.votedFor, sequence, checksumOfHardState(hardState, sequence)],
    cutAfter,
    start: start && [start.index, start.term, start.time, sequence, checksumOfStart(start, sequence)],
    peers: [...peers].map((
      [id, mark]
    ) => [id, mark.boots, mark.matchIndex, sequence, checksumOfPeer(id, mark, sequence)]),
    peersMax: peerMarksMax
  }
}
