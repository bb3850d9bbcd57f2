/**
 * The rules for what is written to a log store and read back.
 *
 * A log has no gaps, its terms and times never fall, the node's term never falls, and a vote does not change within
 * its term (§5.2). A write that breaks a rule is a bug of ours; a disk that breaks one is damaged.
 */
import { Effect } from "effect"
import type { HardState } from "../../raft/Action.ts"
import type { Entry, LogIndex, Position, Term } from "../../raft/Entry.ts"
import type { StoreId } from "../../raft/Membership.ts"
import type { LogStore, LogStoreError, LogWrite } from "../LogStore.ts"
import type { PeerMark } from "../peers/PeerMark.ts"

/** The place before the very first entry. */
export const logStart: Position = { index: 0 as LogIndex, term: 0 as Term, time: 0 }

/** What is known of a store without reading its disk. */
export interface Tail {
  readonly hardState: HardState
  /** The place before the first entry, and that of the last one. If there are no entries, they are equal. */
  readonly start: Position
  readonly last: Position
}

/** A valid write, in the form in which a disk does it. */
export interface Change {
  readonly hardState: HardState | null
  /** Everything stored after this index is deleted first; null if nothing is. */
  readonly cutAfter: number | null
  readonly entries: ReadonlyArray<Entry>
  /** The new start of the log; null if it stays. */
  readonly start: Position | null
  readonly peers: ReadonlyMap<StoreId, PeerMark>
  /** The tail of the store after this change. */
  readonly tail: Tail
}

/** Why this cannot be the entry after `before`; undefined if it can. */
export const checkSuccessor = (before: Position, entry: Position): string | undefined => {
  if (entry.index !== before.index + 1) return `entry ${before.index} is followed by entry ${entry.index}`
  if (entry.term < before.term) {
    return `entry ${entry.index} has term ${entry.term}, less than the ${before.term} of the entry before it`
  }
  return entry.time < before.time
    ? `entry ${entry.index} has time ${entry.time}, less than the ${before.time} of the entry before it`
    : undefined
}

/** Why a node with this hard state cannot have a log with this end; undefined if it can. */
export const checkLastTerm = ({ term }: HardState, last: Position): string | undefined =>
  last.term > term ? `entry ${last.index} has term ${last.term}, but the node's own term is ${term}` : undefined

const checkHardState = (before: HardState, next: HardState): string | undefined => {
  if (next.term < before.term) return `the term falls from ${before.term} to ${next.term}`
  const isChanged = before.votedFor !== null && next.votedFor !== before.votedFor
  return next.term === before.term && isChanged
    ? `the vote of term ${next.term} changes from ${before.votedFor} to ${next.votedFor}`
    : undefined
}

/**
 * The first rule that a write breaks; undefined if it breaks none. `before` is the place just before its first entry.
 */
const findViolation = (tail: Tail, before: Position, write: LogWrite): string | undefined => {
  const violation = write.hardState && checkHardState(tail.hardState, write.hardState)
  if (violation) return violation
  const { compactTo, reset } = write
  if (reset && reset.index < tail.start.index) {
    return `the log starts after entry ${reset.index}, and has started after entry ${tail.start.index}`
  }
  let last = before
  for (const entry of write.entries) {
    const violation = checkSuccessor(last, entry)
    if (violation !== undefined) return violation
    last = entry
  }
  if (compactTo && compactTo > last.index) return `entry ${compactTo} is compacted, and the last one is ${last.index}`
  return checkLastTerm(write.hardState ?? tail.hardState, last)
}

/** The operations of a kind of disk. */
export interface Disk {
  readonly tail: () => Tail
  /** The place of a stored entry. */
  readonly positionAt: (index: number) => Effect.Effect<Position, LogStoreError>
  /** Stores all of the change or nothing, and updates the tail. A crash may still lose it. */
  readonly store: (change: Change) => Effect.Effect<void, LogStoreError>
  /** Makes durable what was stored before. */
  readonly sync: Effect.Effect<void, LogStoreError>
  /** As `sync`, but leaves the thread to other work. Null if that is not worth it for this change. */
  readonly syncInBackground: (change: Change) => Effect.Effect<void, LogStoreError> | null
}

/** Writes valid changes to a disk. After a failure the disk is not used again, unless it was only full. */
export const makeWritePath = (
  disk: Disk,
  toFatal: (first: LogStoreError) => LogStoreError
): Pick<LogStore["Service"], "begin" | "write"> => {
  let fatal: LogStoreError | undefined
  // After a failed sync the content of the disk is unknown.
  const latch = (error: LogStoreError) => {
    if (error.reason !== "full") fatal ??= toFatal(error)
  }
  const latched = <A>(effect: Effect.Effect<A, LogStoreError>) =>
    Effect.tapError(effect, (error) => Effect.sync(() => latch(error)))
  const store = (write: LogWrite) =>
    Effect.suspend(() => fatal === undefined ? changeOf(disk, write) : Effect.fail(fatal)).pipe(
      Effect.tap((change) => change === null ? Effect.void : disk.store(change))
    )
  return {
    write: (write) => latched(Effect.flatMap(store(write), (change) => change === null ? Effect.void : disk.sync)),
    begin: (write) =>
      latched(Effect.flatMap(store(write), (change) => {
        const sync = change === null ? Effect.void : disk.syncInBackground(change)
        return sync === null ? Effect.as(disk.sync, null) : Effect.succeed(latched(sync))
      }))
  }
}

const noMarks: ReadonlyMap<StoreId, PeerMark> = new Map()

/** The change that a write makes on this disk; null if it makes none. */
const changeOf = Effect.fnUntraced(function*(disk: Disk, write: LogWrite) {
  const { compactTo = null, entries, hardState, peers = noMarks, reset = null } = write
  const tail = disk.tail()
  const isCompacted = compactTo !== null && compactTo > (reset ?? tail.start).index
  if (hardState === null && reset === null && entries.length === 0 && !isCompacted && peers.size === 0) return null

  const { last, start } = reset === null ? tail : { start: reset, last: reset }
  const positionAt = (index: number) => {
    if (index <= start.index) return Effect.succeed(start)
    return index >= last.index ? Effect.succeed(last) : disk.positionAt(index)
  }
  const [first] = entries
  const before = first === undefined ? last : yield* positionAt(first.index - 1)
  const violation = findViolation(tail, before, write)
  if (violation !== undefined) return yield* Effect.die(new Error(`Impossible write to the log: ${violation}`))
  const compacted = isCompacted
    ? positionOf(entries[compactTo - before.index - 1] ?? (yield* positionAt(compactTo)))
    : reset
  return {
    hardState,
    cutAfter: reset === null && (first === undefined || before.index === last.index) ? null : before.index,
    entries,
    start: compacted,
    peers,
    tail: {
      hardState: hardState ?? tail.hardState,
      start: compacted ?? start,
      last: positionOf(entries.at(-1) ?? last)
    }
  } satisfies Change
})

/** Without the payload, which would otherwise stay in memory. */
const positionOf = ({ index, term, time }: Position): Position => ({ index, term, time })
