/**
 * A log store in memory. Its disk outlives the store, so that a node can be stopped and started.
 *
 * It keeps the same promises as a store on a real disk, and can fail in the same ways on demand. For tests and
 * simulators.
 */
import { Effect, Layer, Random } from "effect"
import type { Entry, Term } from "../../raft/Entry.ts"
import { type NodeId, StoreId } from "../../raft/Membership.ts"
import { LogStore, type LogStoreError, peerMarksMax, type Recovered } from "../LogStore.ts"
import { failure } from "./LogErrors.ts"
import { type Change, type Disk, logStart, makeWritePath } from "./WritePath.ts"

export interface MemoryDisk {
  /** What was synced; null until a store was first opened on this disk. */
  contents: Recovered | null
  /** Runs before each write is stored. If it fails, nothing is stored: so a disk can be full here. */
  room: Effect.Effect<void, LogStoreError>
  /** Runs before what was stored becomes durable: so a disk can fail here, or be slow. */
  sync: Effect.Effect<void, LogStoreError>
  /** Runs when a write is stored and its caller does not know it yet: so a node can fail at this point. */
  kept: Effect.Effect<void>
  /** Whether a store is open on the disk. */
  isInUse: boolean
}

export const makeDisk = (): MemoryDisk => ({
  contents: null,
  room: Effect.void,
  sync: Effect.void,
  kept: Effect.void,
  isInUse: false
})

export interface Options {
  readonly nodeId: NodeId
  /** Default: a new one, which is lost with the store. */
  readonly disk?: MemoryDisk
}

const location = "memory"

/** Opens a store on a disk in memory. */
export const layer = (options: Options): Layer.Layer<LogStore, LogStoreError> =>
  Layer.effect(LogStore, Effect.suspend(() => make(options)))

const make = Effect.fnUntraced(function*({ disk = makeDisk(), nodeId }: Options) {
  yield* take(disk)
  const contents = disk.contents ?? (yield* makeContents(nodeId))
  if (contents.nodeId !== nodeId) {
    return yield* failure("wrong-node", location, `belongs to node ${contents.nodeId}, and this is node ${nodeId}`)
  }
  disk.contents = contents
  // As on a real disk: a store that was opened but never written changes nothing.
  const recovered = { ...contents, boots: contents.boots + 1 }
  const toFatal = ({ message }: LogStoreError) => failure("io", location, `an earlier write failed: ${message}`)
  return { recovered, ...makeWritePath(view(disk, recovered), toFatal) }
})

const take = (disk: MemoryDisk) =>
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
  const drawn = yield* Random.nextIntBetween(0, 2 ** 32)
  return emptyContents(nodeId, StoreId.make(`${nodeId}-${drawn.toString(16)}`))
})

/** The content of a new store before it is first opened. */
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
  /** With what is stored and not synced. */
  let stored = disk.contents ?? opened
  let [storedCount, syncedCount] = [0, 0]
  const positionAt = (index: number) => stored.entries[index - stored.start.index - 1] ?? stored.start
  const sync = Effect.suspend(() => {
    const [contents, count] = [stored, storedCount]
    return Effect.andThen(
      disk.sync,
      Effect.sync(() => {
        if (count > syncedCount) [disk.contents, syncedCount] = [contents, count]
      })
    )
  })
  return {
    tail: () => {
      const { entries, hardState, start } = stored
      return { hardState, start, last: entries.at(-1) ?? start }
    },
    positionAt: (index) => Effect.sync(() => positionAt(index)),
    store: (change) =>
      Effect.andThen(
        Effect.suspend(() => disk.room),
        Effect.sync(() => {
          stored = keep(stored, opened.boots, change)
          storedCount += 1
        })
      ),
    sync: Effect.andThen(sync, Effect.suspend(() => disk.kept)),
    syncInBackground: () => sync
  }
}

// New arrays and maps each time, because the content that was returned at the opening must not change.
const keep = (before: Recovered, boots: number, { cutAfter, entries, peers, tail }: Change): Recovered => {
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

/** The latest marks come last, and the oldest are dropped. */
const mergeMarks = (before: Recovered["peers"], updated: Recovered["peers"]): Recovered["peers"] =>
  new Map([...before].filter(([storeId]) => !updated.has(storeId)).concat([...updated]).slice(-peerMarksMax))
