/**
 * Encodes each change to the log as checksummed rows, and has the log thread store them.
 */
import { Effect } from "effect"
import { type Entry, entryBytes, type Position } from "../../raft/Entry.ts"
import { type LogStoreError, peerMarksMax } from "../LogStore.ts"
import { failure } from "./LogErrors.ts"
import type { LogThread } from "./LogThread.ts"
import {
  checksumOfBoots,
  checksumOfEntry,
  checksumOfHardState,
  checksumOfPeer,
  checksumOfStart,
  encodeEntry,
  type EntryRow
} from "./Row.ts"
import type { Metadata } from "./thread/Protocol.ts"
import type { Change, Disk, Tail } from "./WritePath.ts"

interface Opened {
  readonly dataDir: string
  /** How many times the store has been opened, including this time. */
  readonly boots: number
  readonly tail: Tail
  /** The sequence number of the last write. */
  readonly sequence: number
  /** The SQL that creates an empty log with the identity of this one. */
  readonly schema: string
  /** Runs a rewrite while no scrub or other check uses the old log. */
  readonly exclusively: <A>(rewrite: Effect.Effect<A, LogStoreError>) => Effect.Effect<A, LogStoreError>
  /** Opens the new log after a rewrite. */
  readonly reopen: Effect.Effect<void, LogStoreError>
}

export interface SqliteDisk extends Disk {
  /** The sequence number of the last durable write. */
  readonly sequence: () => number
}

export const makeSqliteDisk = (thread: LogThread, opened: Opened): SqliteDisk => {
  let { sequence, tail } = opened
  const append = (change: Change, next: number) => {
    const rows = change.entries.map((entry) => encodeEntry(entry, next))
    // The first write records the boot count. That is early enough, because a node acknowledges nothing before it.
    const metadata = metadataOf(change, sequence === opened.sequence ? opened.boots : null, next)
    return thread.call({ _tag: "Write", sequence: next, rows, metadata })
  }
  return {
    tail: () => tail,
    sequence: () => sequence,
    positionAt: (index) => positionAt(thread, opened.dataDir, index),
    write: (change) => {
      const next = sequence + 1
      const written = change.isRewrite
        ? opened.exclusively(rewrite(thread, opened, change, next))
        : append(change, next)
      return Effect.map(written, () => {
        sequence = next
        tail = change.tail
      })
    }
  }
}

/** Verifies the row, because a compaction stores its position again under a new checksum. */
const positionAt = Effect.fnUntraced(function*(thread: LogThread, dataDir: string, wanted: number) {
  const { row } = (yield* thread.call({ _tag: "Row", index: wanted })) as { readonly row: EntryRow | undefined }
  if (row?.[4] instanceof Uint8Array) {
    const [index, term, time, kind, payload, sequence, checksum] = row
    if (checksum === checksumOfEntry(index, term, time, kind, payload, sequence)) {
      return { index, term, time } as Position
    }
  }
  return yield* failure("corrupt", dataDir, `entry ${wanted} in table entry is missing or has a wrong checksum`)
})

/** Encodes the entries in small chunks, so that a long log does not pause the main thread. */
const rewrite = Effect.fnUntraced(function*(thread: LogThread, opened: Opened, change: Change, sequence: number) {
  const metadata = metadataOf({ ...change, hardState: change.tail.hardState }, opened.boots, sequence)
  yield* thread.call({ _tag: "BeginRewrite", schema: opened.schema })
  yield* thread.call({ _tag: "Write", sequence, rows: [], metadata })
  for (const chunk of chunksOf(change.entries)) {
    const rows = chunk.map((entry) => encodeEntry(entry, sequence))
    yield* thread.call({ _tag: "Write", sequence, rows, metadata: null })
  }
  yield* thread.call({ _tag: "CommitRewrite", sequence })
  yield* opened.reopen
  return null
})

const chunkBytes = 262_144

function* chunksOf(entries: ReadonlyArray<Entry>): Generator<ReadonlyArray<Entry>> {
  for (let [from, to] = [0, 0]; from < entries.length; from = to) {
    for (let bytes = 0; to < entries.length && bytes < chunkBytes; to++) bytes += entryBytes(entries[to]!)
    yield entries.slice(from, to)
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
