/**
 * An in-memory log store for tests and simulators. Its disk outlives the store, so a node can be restarted.
 *
 * It gives the same guarantees as the SQLite store, and has hooks to inject the same failures.
 */
import { Effect, Layer, Random } from "effect"
import type { Entry, Term } from "../../raft/Entry.ts"
import { type NodeId, StoreId } from "../../raft/Membership.ts"
import { LogStore, type LogStoreError, peerMarksMax, type Recovered } from "../LogStore.ts"
import { intact } from "../Scrub.ts"
import { failure } from "./LogErrors.ts"
import { type Change, type Disk, logStart, makeWritePath } from "./WritePath.ts"

export interface MemoryDisk {
  /** The synced contents; null until a store is first opened on this disk. */
  contents: Recovered | null
  /** A hook that runs before each write. A failure simulates a full disk, and the write is not stored. */
  beforeWrite: Effect.Effect<void, LogStoreError>
  /** Runs before a write becomes durable. Use it to simulate a failing or slow sync. */
  sync: Effect.Effect<void, LogStoreError>
  /** Runs after a write is durable and before it returns. Use it to crash a node at that point. */
  kept: Effect.Effect<void>
  /** Simulates corruption, which a scrub reports and a rewrite repairs. No store opens on a corrupt disk. */
  isCorrupt: boolean
  /** Whether a store is open on the disk. */
  isInUse: boolean
}

export const makeDisk = (): MemoryDisk => ({
  contents: null,
  beforeWrite: Effect.void,
  sync: Effect.void,
  kept: Effect.void,
  isCorrupt: false,
  isInUse: false
})

export interface Options {
  readonly nodeId: NodeId
  /** Defaults to a new disk, which is discarded with the store. */
  readonly disk?: MemoryDisk
}

const location = "memory"
const corruption = "a checksum is wrong"

/** Opens a store on an in-memory disk. */
export const layer = (options: Options): Layer.Layer<LogStore, LogStoreError> =>
  Layer.effect(LogStore, Effect.suspend(() => make(options)))

const make = Effect.fnUntraced(function*({ disk = makeDisk(), nodeId }: Options) {
  yield* acquire(disk)
  if (disk.isCorrupt) return yield* failure("corrupt", location, corruption)
  const contents = disk.contents ?? (yield* makeContents(nodeId))
  if (contents.nodeId !== nodeId) {
    return yield* failure("wrong-node", location, `belongs to node ${contents.nodeId}, and this is node ${nodeId}`)
  }
  disk.contents = contents
  // As on a real disk, the boot count is persisted only with the first write.
  const recovered = { ...contents, boots: contents.boots + 1 }
  const toFatal = ({ message }: LogStoreError) => failure("io", location, `an earlier write failed: ${message}`)
  return LogStore.of({
    recovered,
    write: makeWritePath(view(disk, recovered), toFatal),
    scrub: (pause) => Effect.map(pause, () => disk.isCorrupt ? { ...intact, corruption } : intact)
  })
})

const acquire = (disk: MemoryDisk) =>
  Effect.acquireRelease(
    Effect.suspend(() => {
      if (disk.isInUse) return Effect.fail(failure("in-use", location, ""))
      disk.isInUse = true
      return Effect.void
    }),
    () =>
      Effect.sync(() => {
        disk.isInUse = false
      })
  )

const makeContents = Effect.fnUntraced(function*(nodeId: NodeId) {
  const random = yield* Random.nextIntBetween(0, 2 ** 32)
  return emptyContents(nodeId, StoreId.make(`${nodeId}-${random.toString(16)}`))
})

/** The contents of a store that has never been opened. */
export const emptyContents = (nodeId: NodeId, storeId: StoreId): Recovered => ({
  nodeId,
  storeId,
  hardState: { term: 0 as Term, votedFor: null },
  start: logStart,
  entries: [],
  boots: 0,
  peers: new Map()
})

const view = (disk: MemoryDisk, opened: Recovered): Disk => {
  const stored = () => disk.contents ?? opened
  return {
    tail: () => {
      const { entries, hardState, start } = stored()
      return { hardState, start, last: entries.at(-1) ?? start }
    },
    positionAt: (index) => Effect.sync(() => stored().entries[index - stored().start.index - 1] ?? stored().start),
    write: Effect.fnUntraced(function*(change) {
      yield* disk.beforeWrite
      yield* disk.sync
      const before = change.isRewrite ? emptyContents(opened.nodeId, opened.storeId) : stored()
      disk.contents = applyChange(before, opened.boots, change)
      if (change.isRewrite) disk.isCorrupt = false
      yield* disk.kept
    })
  }
}

// Copies the arrays and maps, because `recovered` must not change after the store is opened.
const applyChange = (before: Recovered, boots: number, { cutAfter, entries, peers, tail }: Change): Recovered => {
  const isKept = ({ index }: Entry) => index > tail.start.index
  const old = before.entries.filter((entry) => isKept(entry) && entry.index <= (cutAfter ?? Infinity))
  return {
    ...before,
    boots,
    hardState: tail.hardState,
    start: tail.start,
    entries: [...old, ...entries.filter(isKept)],
    peers: mergeMarks(before.peers, peers)
  }
}

/** Merges updated high-water marks, ordered from oldest to newest, and evicts the oldest marks above the limit. */
const mergeMarks = (before: Recovered["peers"], updated: Recovered["peers"]): Recovered["peers"] =>
  new Map([...before].filter(([storeId]) => !updated.has(storeId)).concat([...updated]).slice(-peerMarksMax))
