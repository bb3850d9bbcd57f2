/**
 * The Raft log as an immutable value, with the rules for matching and conflicting entries. It contains the entries
 * after `start`, up to `lastIndex`. Earlier entries are compacted into a snapshot (§7); in an uncompacted log, `start`
 * is at index 0.
 *
 * All versions of a log share one growing buffer, and each version sees only its own length. Appending to the newest
 * version is O(1). Appending to an older version copies the buffer first, so no version ever changes. All index
 * arithmetic is in this module.
 */
import { type Entry, entryBytes, type LogIndex, logIndex, type Position, Term } from "./Entry.ts"

export interface RaftLog {
  /**
   * The entries: log index i is at offset i - start.index - 1. The buffer is shared with later versions of the log and
   * may extend past `lastIndex`, so only this module may read it.
   */
  readonly buffer: Array<Entry>
  readonly start: Position
  readonly lastIndex: LogIndex
}

/** The position before the first entry. */
export const origin: Position = { index: logIndex(0), term: Term.make(0), time: 0 }

export const empty = (start: Position = origin): RaftLog => ({ buffer: [], start, lastIndex: start.index })

/** A log that holds exactly these entries, which follow `start`. */
export const fromEntries = (entries: ReadonlyArray<Entry>, start: Position = origin): RaftLog =>
  append(empty(start), entries)

export const lastTerm = (log: RaftLog): Term => last(log).term

/** Returns the latest replicated time in the log. Timestamps never decrease, so this is the last entry's time. */
export const lastTime = (log: RaftLog): number => last(log).time

/** Returns the entry at `index`, or undefined if that index is compacted or past the end of the log. */
export const entryAt = (log: RaftLog, index: LogIndex): Entry | undefined =>
  index > log.lastIndex ? undefined : log.buffer[index - log.start.index - 1]

/** Returns the position of the entry at `index`, which may be the last compacted entry. Undefined outside the log. */
export const positionAt = (log: RaftLog, index: LogIndex): Position | undefined =>
  index === log.start.index ? log.start : entryAt(log, index)

export const termAt = (log: RaftLog, index: LogIndex): Term | undefined => positionAt(log, index)?.term

/** Appends entries. Their indexes must continue the log without a gap, and their terms and times must not decrease. */
export const append = (log: RaftLog, entries: ReadonlyArray<Entry>): RaftLog => {
  const length = log.lastIndex - log.start.index
  const buffer = log.buffer.length === length ? log.buffer : log.buffer.slice(0, length)
  let before = last(log)
  for (const entry of entries) {
    const expected = before.index + 1
    if (entry.index !== expected) throw new Error(`log gap: entry ${entry.index} where ${expected} belongs`)
    if (entry.term < before.term || entry.time < before.time) {
      throw new Error(`log order: entry ${entry.index} is older than the one before it`)
    }
    buffer.push(entry)
    before = entry
  }
  return { ...log, buffer, lastIndex: logIndex(log.lastIndex + entries.length) }
}

export const truncateAfter = (log: RaftLog, index: LogIndex): RaftLog =>
  index >= log.lastIndex ? log : { ...log, lastIndex: index }

/** Deletes the entries up to `to`, keeping only the index, term and time of the last deleted entry. */
export const compact = (log: RaftLog, to: LogIndex): RaftLog => {
  if (to <= log.start.index) return log
  const { index, term, time } = entryAt(log, to)!
  const buffer = log.buffer.slice(index - log.start.index, log.lastIndex - log.start.index)
  return { buffer, start: { index, term, time }, lastIndex: log.lastIndex }
}

/** Returns the smallest index such that the entries after it, up to `to`, total at most `bytesMax` bytes. */
export const firstIndexWithin = (log: RaftLog, to: LogIndex, bytesMax: number): LogIndex => {
  let index = to
  let bytes = 0
  while (index > log.start.index) {
    bytes += entryBytes(entryAt(log, index)!)
    if (bytes > bytesMax) break
    index = logIndex(index - 1)
  }
  return index
}

/** Returns the entries from `from` to `to`, inclusive, clamped to the bounds of the log. */
export const slice = (log: RaftLog, from: LogIndex, to: LogIndex): ReadonlyArray<Entry> =>
  log.buffer.slice(Math.max(0, from - log.start.index - 1), Math.min(to, log.lastIndex) - log.start.index)

/**
 * Returns as many entries as fit in `bytesMax`, starting at `from`, which must not be compacted. The first entry is
 * returned even if it exceeds the limit.
 */
export const sliceBytes = (log: RaftLog, from: LogIndex, bytesMax: number): ReadonlyArray<Entry> => {
  let to = from
  let bytes = 0
  while (to <= log.lastIndex) {
    bytes += entryBytes(entryAt(log, to)!)
    if (bytes > bytesMax && to > from) break
    to = logIndex(to + 1)
  }
  return slice(log, from, logIndex(to - 1))
}

/**
 * Whether the log has an entry at this index with this term (figure 2, AppendEntries, step 2). A compacted index always
 * matches: compacted entries are committed, and every leader has the same committed entries (§5.4.3).
 */
export const matches = (log: RaftLog, index: LogIndex, term: Term): boolean =>
  index < log.start.index || termAt(log, index) === term

/** Whether a candidate's log with the given last term and index is at least as up-to-date as `log` (§5.4.1). */
export const isUpToDate = (log: RaftLog, candidateTerm: Term, candidateIndex: LogIndex): boolean => {
  const mine = lastTerm(log)
  return candidateTerm > mine || (candidateTerm === mine && candidateIndex >= log.lastIndex)
}

/** Whether a log with the given last term and index is strictly more up-to-date than `log`. */
export const isNewer = (log: RaftLog, term: Term, index: LogIndex): boolean =>
  isUpToDate(log, term, index) && (term !== lastTerm(log) || index !== log.lastIndex)

/** Returns the offset in `entries` of the first entry that is missing from the log or conflicts with it. */
export const firstNew = (log: RaftLog, entries: ReadonlyArray<Entry>): number => {
  const at = entries.findIndex((entry) => !matches(log, entry.index, entry.term))
  return at === -1 ? entries.length : at
}

/**
 * Returns the largest index up to `index` whose term is at most `term`, or undefined if that index is compacted. Both
 * leader and follower use this to skip a whole term of conflicting entries in one round trip (§5.3, end). Terms never
 * decrease along the log, so this is a binary search.
 */
export const lastIndexWithTermAtMost = (log: RaftLog, index: LogIndex, term: Term): LogIndex | undefined => {
  if (index < log.start.index || term < log.start.term) return undefined
  let low: number = log.start.index
  let high = Math.min(index, log.lastIndex)
  while (low < high) {
    const middle = logIndex(Math.ceil((low + high) / 2))
    if (entryAt(log, middle)!.term <= term) low = middle
    else high = middle - 1
  }
  return logIndex(low)
}

const last = (log: RaftLog): Position => positionAt(log, log.lastIndex)!
