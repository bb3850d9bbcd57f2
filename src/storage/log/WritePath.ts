/**
 * The write path that both log stores share, and the invariants that it enforces.
 *
 * A log has no gaps, its terms and timestamps never decrease, the node's term never decreases, and a vote does not
 * change within its term (§5.2). A write that violates an invariant is a bug; stored data that violates one is corrupt.
 */
import { Effect } from "effect"
import type { HardState } from "../../raft/Action.ts"
import type { Entry, LogIndex, Position, Term } from "../../raft/Entry.ts"
import type { StoreId } from "../../raft/Membership.ts"
import { isRecoverable, type LogStore, type LogStoreError, type LogWrite } from "../LogStore.ts"
import type { PeerMark } from "../StoreHighWaterMark.ts"

/** The position before the first entry of a new log. */
export const logStart: Position = { index: 0 as LogIndex, term: 0 as Term, time: 0 }

/** The part of a log store's state that is cached in memory: the term, the vote and the bounds of the log. */
export interface Tail {
  readonly hardState: HardState
  /** The position before the first entry, and that of the last entry. They are equal if the log is empty. */
  readonly start: Position
  readonly last: Position
}

/** A validated write, in the form that a storage backend executes. */
export interface Change {
  readonly hardState: HardState | null
  /** Stored entries after this index are deleted before the append; null if nothing is deleted. */
  readonly cutAfter: number | null
  readonly entries: ReadonlyArray<Entry>
  /** The new start of the log; null if it is unchanged. */
  readonly start: Position | null
  readonly peers: ReadonlyMap<StoreId, PeerMark>
  /** The term, the vote and the bounds of the log after this change. */
  readonly tail: Tail
  readonly isRewrite: boolean
}

/** Returns why `entry` cannot follow `before` in the log, or undefined if the order is valid. */
export const checkSuccessor = (before: Position, entry: Position): string | undefined => {
  if (entry.index !== before.index + 1) return `entry ${before.index} is followed by entry ${entry.index}`
  if (entry.term < before.term) {
    return `entry ${entry.index} has term ${entry.term}, less than the ${before.term} of the entry before it`
  }
  return entry.time < before.time
    ? `entry ${entry.index} has time ${entry.time}, less than the ${before.time} of the entry before it`
    : undefined
}

/** Returns an error if the last entry's term is newer than the node's own term, and otherwise undefined. */
export const checkLastTerm = ({ term }: HardState, last: Position): string | undefined =>
  last.term > term ? `entry ${last.index} has term ${last.term}, but the node's own term is ${term}` : undefined

const checkHardState = (before: HardState, next: HardState): string | undefined => {
  if (next.term < before.term) return `the term falls from ${before.term} to ${next.term}`
  const isChanged = before.votedFor !== null && next.votedFor !== before.votedFor
  return next.term === before.term && isChanged
    ? `the vote of term ${next.term} changes from ${before.votedFor} to ${next.votedFor}`
    : undefined
}

/** The first invariant that the write violates, if any. `before` is the position just before its first entry. */
const findViolation = (tail: Tail, before: Position, write: LogWrite): string | undefined => {
  const violation = write.hardState && checkHardState(tail.hardState, write.hardState)
  if (violation) return violation
  const { compactTo, reset } = write
  if (write.isRewrite && !reset) return "a rewrite lacks the start of the log"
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

/** The operations that a store implementation provides. */
export interface Disk {
  readonly tail: () => Tail
  /** The position of a stored entry. */
  readonly positionAt: (index: number) => Effect.Effect<Position, LogStoreError>
  /** Stores the change atomically, syncs it and updates the cached state. */
  readonly write: (change: Change) => Effect.Effect<void, LogStoreError>
}

/** Validates writes and applies them to the disk. After an I/O error, all later writes fail. */
export const makeWritePath = (
  disk: Disk,
  toFatal: (first: LogStoreError) => LogStoreError
): LogStore["Service"]["write"] => {
  let fatal: LogStoreError | undefined
  // After a failed sync the contents of the disk are unknown.
  const latch = (error: LogStoreError) => {
    if (!isRecoverable(error.reason)) fatal ??= toFatal(error)
    return Effect.fail(error)
  }
  return Effect.fnUntraced(function*(write: LogWrite) {
    if (fatal !== undefined) return yield* fatal
    const change = yield* changeOf(disk, write)
    if (change !== null) yield* disk.write(change)
  }, Effect.catch(latch))
}

const noMarks: ReadonlyMap<StoreId, PeerMark> = new Map()

/** Validates a write and converts it to a `Change`. Returns null if the write changes nothing. */
function* changeOf(disk: Disk, write: LogWrite) {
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
  const before = first === undefined || first.index > last.index ? last : yield* positionAt(first.index - 1)
  const violation = findViolation(tail, before, write)
  if (violation !== undefined) return yield* Effect.die(new Error(`Invalid write to the log: ${violation}`))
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
    },
    isRewrite: write.isRewrite === true
  } satisfies Change
}

/** Copies an entry's position without the payload, so that the payload can be garbage-collected. */
const positionOf = ({ index, term, time }: Position): Position => ({ index, term, time })
