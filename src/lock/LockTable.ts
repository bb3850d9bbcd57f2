/**
 * The lock state machine, which tracks the sessions that hold and wait for locks. Only log entries change it.
 *
 * It is deterministic: the same entries produce the same state, replies and tokens on every node and in every replay.
 * It reads no clock; its time is the timestamp of the latest entry. It performs no I/O, never throws on a command, and
 * returns only copies.
 */
import type { Revoked } from "./AccountRules.ts"
import type { LimitsOf } from "./AccountUsage.ts"
import { applyEntry, nextDeadline } from "./ApplyEntry.ts"
import type { Notice } from "./Claim.ts"
import { prepareForLog } from "./CommandRewriting.ts"
import type { CompletionUsage } from "./Completions.ts"
import type { Note } from "./EventRecorder.ts"
import type { FencingToken, LockName, Owner, SessionHash } from "./Identifiers.ts"
import { isSmallRange } from "./keys/EtcdRangeScan.ts"
import { readKeys } from "./keys/EtcdTxnRules.ts"
import type { KeyEventPage, KeyEventsQuery, KeyOutcome, KeyTxn, TouchedKeys } from "./keys/EtcdTxnSchemas.ts"
import { keyEvents, touchedKeys } from "./keys/EtcdWatchEvents.ts"
import type { LatestKeyChanges } from "./keys/Revisions.ts"
import type { LockCommand } from "./LockCommand.ts"
import type { LockEvent } from "./LockEvent.ts"
import type { LockQuery } from "./LockQuery.ts"
import * as LockReader from "./LockReader.ts"
import type { Settled } from "./LockReply.ts"
import type { SearchQuery, SearchResult } from "./LockSearch.ts"
import * as LockSearch from "./LockSearch.ts"
import { LockState } from "./LockState.ts"
import { type LastCompletion, lastCompletions, type LockSummary, summaries } from "./LockSummaryForMetrics.ts"
import type {
  HolderWithSession,
  LockKeys,
  LockPage,
  LockPageOptions,
  LockView,
  OwnClaim,
  Place,
  SessionDetail,
  SessionPage,
  SessionPageOptions,
  Totals
} from "./LockView.ts"
import { bytesOfState, checkQuota, type QuotaExceeded } from "./MemoryQuota.ts"
import { adoptMinimumHolds, type MinimumHolds, minimumHoldsOf } from "./MinimumHoldTransfer.ts"
import { lockKeys } from "./MultiLockTransactions.ts"
import type { LockExplanation, LockHolds } from "./QueueAndHistoryViews.ts"
import * as QueueAndHistoryViews from "./QueueAndHistoryViews.ts"
import { readSize } from "./ReadSize.ts"
import type { FormatVersion, Part } from "./snapshot/Format.ts"
import { SnapshotDecoder } from "./snapshot/SnapshotDecoder.ts"
import { SnapshotEncoder } from "./snapshot/SnapshotEncoder.ts"
import { type AfterRestore, afterRestore, longestTtl, type RestoreOptions } from "./StateAfterRestore.ts"
import * as StateTextDump from "./StateTextDump.ts"

/** The members of a lock table that leave it unchanged. */
export interface TableReads {
  /** The timestamp of the latest entry. */
  readonly time: number
  readonly hasSessions: boolean
  readonly hasSession: (session: SessionHash) => boolean
  /** The time since the last renewal or until the client's deadline, whichever is shorter; 0 without a lease. */
  readonly renewalSlack: (session: SessionHash) => number
  /** Who force-released a session, if it still exists or ended recently. Nodes may differ: see `RevokedSessions`. */
  readonly revocationOf: (session: SessionHash) => Notice | undefined
  /**
   * The remaining time for which grants are delayed after a restore. The leader must keep advancing the clock until the
   * delay ends.
   */
  readonly restoreDelayMillis: number
  /** Returns the number of locks, sessions, grants and waiters. */
  readonly totals: () => Totals
  /**
   * Returns the estimated memory of sessions, grants, waiters and completions in bytes. The history is excluded,
   * because it has its own limit.
   */
  readonly bytes: () => number
  readonly completionUsage: () => CompletionUsage
  /**
   * Checks the memory quota: whether the command would grow the state beyond `bytesMax`, or grow its account's usage
   * beyond the account's share. `inFlight` is the number of bytes that all in-flight commands will add, including this
   * command. Returns undefined if the command fits.
   */
  readonly checkQuota: (command: LockCommand, inFlight: number, bytesMax: number) => QuotaExceeded | undefined
  /** Returns the earliest time at which a session, grant, wait or lock-delay is due to end. */
  readonly nextDeadline: () => number | undefined
  /** Returns the state of one lock. An idle or unknown lock is reported as free. */
  readonly lock: (name: LockName, now: number) => LockView
  /** The locks that are held, waited for or in lock-delay, ordered by the UTF-8 bytes of their names. */
  readonly locks: (options: LockPageOptions, now: number) => LockPage
  /** Scans one chunk of locks for a search, and returns its top matches in the requested order (see `LockSearch`). */
  readonly search: (query: SearchQuery, now: number) => SearchResult
  /** Returns the next chunk of locks for the metrics (see `LockSummary`). */
  readonly summaries: (after: LockName | undefined, now: number) => ReadonlyArray<LockSummary>
  /** Returns the next chunk of locks with completed run keys, for the metrics. */
  readonly lastCompletions: (after: LockName | undefined) => ReadonlyArray<LastCompletion>
  /** Returns a page of sessions, in creation order. */
  readonly sessions: (options: SessionPageOptions, now: number) => SessionPage
  /** The lock with its queue and wait estimates. */
  readonly explain: (name: LockName, now: number) => LockExplanation
  /** The current holders of the lock and its recorded past holders. */
  readonly history: (name: LockName, now: number) => LockHolds
  /** The current holders with their session hashes. */
  readonly holders: (name: LockName, now: number) => ReadonlyArray<HolderWithSession>
  /** Returns the first holder of each of the named locks. */
  readonly keys: (names: ReadonlyArray<LockName>, now: number) => LockKeys
  /** Runs a read-only etcd transaction against the locks (see `keys/`). */
  readonly readKeys: (txn: KeyTxn) => KeyOutcome
  readonly isSmallRange: (start: string, end: string) => boolean
  readonly keyEvents: (query: KeyEventsQuery) => KeyEventPage
  readonly touchedKeys: (after: number | null) => TouchedKeys
  readonly latestKeyChanges: () => LatestKeyChanges
  /** Whether the token belongs to a current holder. */
  readonly check: (name: LockName, token: FencingToken) => boolean
  /** The grant or waiter of this session and owner; null if there is none. */
  readonly claim: (name: LockName, session: SessionHash, owner: Owner) => OwnClaim | null
  readonly session: (session: SessionHash, now: number) => SessionDetail | null
  /** Returns the queue position of a session and owner, or null if that owner is not waiting. */
  readonly place: (name: LockName, session: SessionHash, owner: Owner, now: number) => Place | null
  /** Whether the client has acknowledged the outcome of this request, so that any further attempt is stale. */
  readonly isAcknowledged: (session: SessionHash, seq: number) => boolean
  readonly sessionDeadline: (session: SessionHash) => number | undefined
  readonly hasClaim: (name: LockName, session: SessionHash, owner: Owner) => boolean
  /** The number of waiters that a new acquire would queue behind; 0 if the owner already holds or waits. */
  readonly waitersAhead: (name: LockName, session: SessionHash, owner: Owner) => number
  /** The approximate number of records in the result of a query. */
  readonly readSize: (query: LockQuery) => number
  /** How long a restore of this state would delay its grants. */
  readonly longestTtl: () => number
}

export interface LockTable extends TableReads {
  /**
   * Applies one log entry. `time` is the entry's timestamp, in whole milliseconds of the replicated clock.
   *
   * First, everything whose deadline is before `time` expires, in deadline order, and eligible waiters get their locks.
   * Next, if the entry revoked an account's keys, that account's waiters are removed. Then the commands run in order.
   *
   * A deadline equal to `time` may not have fully elapsed, so it expires with a later entry. Time never decreases: an
   * older timestamp is replaced by the latest timestamp seen. `note` supplies only times for display.
   *
   * Returns the replies to all requests that this entry completes, including waiting acquires from earlier entries. An
   * acquire gets no reply while it waits.
   */
  readonly apply: (
    time: number,
    commands: ReadonlyArray<LockCommand>,
    note?: Note,
    revoked?: ReadonlyArray<Revoked>
  ) => ReadonlyArray<Settled>
  /** Sets the function that looks up account limits. Its results must be derived from the same replicated log. */
  readonly limit: (limitsOf: LimitsOf) => void
  /** Returns the events of the latest log entry in order, and clears them. */
  readonly takeEvents: () => ReadonlyArray<LockEvent>
  /** The sessions that have a pending revocation notice. Their clients should renew immediately to receive it. */
  readonly takeSessionsToNotify: () => ReadonlyArray<SessionHash>
  /** Rewrites a command into the form that the leader must append to the log. */
  readonly prepareForLog: (command: LockCommand, requiresAuthentication: boolean) => LockCommand
  /** The whole state as text. Two tables with equal digests behave identically. */
  readonly digest: () => string
  /**
   * Starts a snapshot of the current state. Several snapshots may be in progress. Starting is cheap, because the
   * snapshot is read while later entries are applied (copy-on-write).
   *
   * `blockBytes` is the approximate block size. `parts` is the data of other state machines that share the log. That
   * data is stored verbatim and returned on restore.
   */
  readonly snapshot: (blockBytes?: number, parts?: ReadonlyArray<Part>) => SnapshotReader
  /**
   * The oldest snapshot format that supports every feature used so far. A node that is too old for this format cannot
   * apply the log.
   */
  readonly format: FormatVersion
  /** Raises the required snapshot format, when another state machine that shares the log uses a newer feature. */
  readonly requireFormat: (format: FormatVersion) => void
  /** The token counter, and the leader's wall clock at the latest entry. */
  readonly highWaterMarks: () => { readonly lastToken: number; readonly wallMillis: number }
  /** Makes a restore of this state wait at least this long. Only for a state that applies no further entry. */
  readonly delayGrants: (millis: number) => void
  /** Prepares a state loaded from a backup for a new cluster (see `AfterRestore`). Call before applying any entry. */
  readonly afterRestore: (options: RestoreOptions) => AfterRestore
  readonly minimumHolds: () => MinimumHolds
  /** Adds the minimum holds of a newer state. Call only right after `afterRestore`. */
  readonly adoptMinimumHolds: (holds: MinimumHolds) => void
}

export interface SnapshotReader {
  /**
   * Returns the next chunk of the snapshot, or null at the end. A chunk is at most 256 KiB and takes one or two
   * milliseconds to produce. The next call overwrites its buffer.
   */
  readonly next: () => Uint8Array | null
  /** Ends the snapshot, whether or not it was fully read. Idempotent. */
  readonly end: () => void
}

/** Restores a lock table from a snapshot chunk by chunk, without affecting the table in use. */
export interface TableRestorer {
  /** Accepts the chunks of a snapshot in order, split at any offset. Throws if a chunk is malformed. */
  readonly add: (chunk: Uint8Array) => void
  /** The restored table. Throws if the snapshot is incomplete. */
  readonly finish: () => LockTable
  /** The snapshot's data for other state machines. Complete once the whole snapshot has been added. */
  readonly parts: () => ReadonlyArray<Part>
}

/** Creates an empty lock table with its clock at 0. */
export const makeLockTable = (): LockTable => tableOf(new LockState())

export const restoreLockTable = (): TableRestorer => {
  const decoder = new SnapshotDecoder()
  return {
    add: (chunk) => decoder.add(chunk),
    finish: () => tableOf(decoder.finish()),
    parts: () => decoder.parts
  }
}

const tableOf = (initial: LockState): LockTable => {
  let state = initial
  return {
    limit: (limitsOf) => {
      state.accounts.limitsOf = limitsOf
    },
    apply: (time, commands, note, revoked) => applyEntry(state, { time, commands, note, revoked }),
    takeEvents: () => state.recorder.takeEvents(),
    prepareForLog: (command, requiresAuthentication) => prepareForLog(state, command, requiresAuthentication),
    takeSessionsToNotify: () => {
      if (state.sessionsToNotify.size === 0) return noSessions
      const hashes = [...state.sessionsToNotify]
      state.sessionsToNotify.clear()
      return hashes
    },
    get time() {
      return state.time
    },
    get hasSessions() {
      return state.sessions.size > 0
    },
    revocationOf: (session) => state.sessions.get(session)?.revocation ?? state.revokedSessions.get(session),
    hasSession: (session) => state.sessions.get(session) !== undefined,
    get restoreDelayMillis() {
      return Math.max(0, state.grantsAfter - state.time)
    },
    totals: () => ({
      sessions: state.sessions.size,
      locks: state.locks.size,
      held: state.held,
      waiting: state.waiting,
      ...state.queueHeads.waitingSince()
    }),
    bytes: () => bytesOfState(state),
    completionUsage: () => state.completions.usage(),
    checkQuota: (command, inFlight, bytesMax) => checkQuota(state, command, inFlight, bytesMax),
    nextDeadline: () => nextDeadline(state),
    ...readsOf(() => state),
    digest: () => [...StateTextDump.lines(state)].join("\n"),
    snapshot: (blockBytes = blockBytesDefault, parts = noParts) => snapshotOf(state, blockBytes, parts),
    get format() {
      return state.format
    },
    requireFormat: (format) => state.uses(format),
    highWaterMarks: () => ({ lastToken: state.lastToken, wallMillis: state.recorder.wallMillis }),
    longestTtl: () => longestTtl(state),
    minimumHolds: () => minimumHoldsOf(state),
    adoptMinimumHolds: (holds) => adoptMinimumHolds(state, holds),
    delayGrants: (millis) => {
      state.grantsAfter = Math.max(state.grantsAfter, state.time + millis)
    },
    afterRestore: (options) => {
      const [restored, summary] = afterRestore(state, options)
      restored.accounts.limitsOf = state.accounts.limitsOf
      state = restored
      return summary
    }
  }
}

const readsOf = (state: () => LockState) =>
  ({
    lock: (name, now) => LockReader.lock(state(), name, now),
    locks: (options, now) => LockReader.locks(state(), options, now),
    search: (query, now) => LockSearch.search(state(), query, now),
    summaries: (after, now) => summaries(state(), after, now),
    lastCompletions: (after) => lastCompletions(state(), after),
    sessions: (options, now) => LockReader.sessions(state(), options, now),
    explain: (name, now) => QueueAndHistoryViews.explain(state(), name, now),
    history: (name, now) => QueueAndHistoryViews.history(state(), name, now),
    holders: (name, now) => LockReader.holders(state(), name, now),
    claim: (name, session, owner) => LockReader.claim(state(), name, session, owner),
    session: (session, now) => LockReader.session(state(), session, now),
    renewalSlack: (session) => LockReader.renewalSlack(state(), session),
    check: (name, token) => LockReader.check(state(), name, token),
    place: (name, session, owner, now) => LockReader.place(state(), name, session, owner, now),
    isAcknowledged: (session, seq) => state().sessions.get(session)?.memory?.isAcknowledged(seq) === true,
    sessionDeadline: (session) => state().sessions.get(session)?.deadline,
    hasClaim: (name, session, owner) => LockReader.claim(state(), name, session, owner) !== null,
    waitersAhead: (name, session, owner) => LockReader.waitersAhead(state(), name, session, owner),
    keys: (names, now) => lockKeys(state(), names, now),
    readKeys: (txn) => readKeys(state(), txn),
    readSize: (query) => readSize(state(), query),
    isSmallRange: (start, end) => isSmallRange(state(), start, end),
    keyEvents: (query) => keyEvents(state(), query),
    touchedKeys: (after) => touchedKeys(state(), after),
    latestKeyChanges: () => state().revisions.latest
  }) satisfies Partial<LockTable>

/** The default size of a snapshot block. Writing one block takes about a millisecond. */
const blockBytesDefault = 65_536

const noSessions: ReadonlyArray<SessionHash> = []

const noParts: ReadonlyArray<Part> = []

const snapshotOf = (state: LockState, blockBytes: number, parts: ReadonlyArray<Part>): SnapshotReader => {
  const { recorder: { history, wallMillis }, created, grantsAfter, lastToken, time } = state
  const moment = { created, grantsAfter, lastToken, time, wallMillis, historyMax: history.max }
  const snapshot = new SnapshotEncoder({
    moment,
    format: state.format,
    hasRevisions: state.revisions.isOn,
    parts,
    first: state.records.first,
    pasts: history.contents(),
    blockBytes
  })
  state.snapshots = [...state.snapshots, snapshot]
  const end = (): void => {
    state.snapshots = state.snapshots.filter((other) => other !== snapshot)
  }
  return {
    next: () => {
      const chunk = snapshot.next()
      if (chunk === null) end()
      return chunk
    },
    end
  }
}
