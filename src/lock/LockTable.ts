/**
 * The lock state machine: which session holds locks and waits for locks. Only log entries change it.
 *
 * The same entries give the same state, replies and tokens on every node and in every replay. It reads no clock: its
 * time is the stamp of the latest entry. It does no IO, throws for no command, and returns only copies.
 */
import type { Revoked } from "./AccountRules.ts"
import type { LimitsOf } from "./AccountUse.ts"
import { addressed } from "./Addressing.ts"
import { type AfterRestore, afterRestore, type RestoreOptions } from "./AfterRestore.ts"
import type { Note } from "./Chronicle.ts"
import { applyEntry, nextDeadline } from "./EntryRules.ts"
import type { FencingToken, LockName, Owner, SessionHash } from "./Identifiers.ts"
import { keyEvents, touchedKeys } from "./keys/KeyEvents.ts"
import type { KeyEventPage, KeyEventsQuery, KeyOutcome, KeyTxn, TouchedKeys } from "./keys/KeySchema.ts"
import { readKeys } from "./keys/KeyTxnRules.ts"
import type { LockCommand } from "./LockCommand.ts"
import type { LockEvent } from "./LockEvent.ts"
import * as LockInsight from "./LockInsight.ts"
import type { LockExplained, LockPastAndPresent } from "./LockInsight.ts"
import * as LockReader from "./LockReader.ts"
import type { Settled } from "./LockReply.ts"
import * as LockSearch from "./LockSearch.ts"
import type { SearchAnswer, SearchQuery } from "./LockSearch.ts"
import { LockState } from "./LockState.ts"
import type {
  HolderInside,
  LockKeys,
  LockPage,
  LockPageOptions,
  LockView,
  OwnClaim,
  Place,
  SessionInside,
  SessionPage,
  SessionPageOptions,
  Totals
} from "./LockView.ts"
import { type NoRoom, noRoomFor } from "./RoomRules.ts"
import type { FormatVersion, Part } from "./snapshot/Format.ts"
import { Restoring } from "./snapshot/Restoring.ts"
import { Snapshotting } from "./snapshot/Snapshotting.ts"
import * as StateText from "./StateText.ts"
import { lockKeys } from "./TransactRules.ts"

export interface LockTable {
  /**
   * Applies one log entry with the stamp `time`, in whole milliseconds of the replicated clock. First everything with
   * an earlier deadline ends, in the order of deadlines. Then waiting claims are granted as far as possible. Then the
   * commands run in order. A deadline at exactly `time` may not have passed in full, so it ends with a later stamp.
   * A stamp before the latest one counts as the latest: time never falls. The note is only for the history.
   *
   * Returns the replies of all requests that settle now, including those of earlier entries that waited. An acquire
   * that waits has no reply until it settles.
   * Accounts whose keys this entry has revoked lose what they wait for before the commands run.
   */
  readonly apply: (
    time: number,
    commands: ReadonlyArray<LockCommand>,
    note?: Note,
    revoked?: ReadonlyArray<Revoked>
  ) => ReadonlyArray<Settled>
  /** From now on accounts have these limits. The function follows the same log. */
  readonly limit: (limitsOf: LimitsOf) => void
  /** The events of the latest entry, in order. A second call returns none. */
  readonly takeEvents: () => ReadonlyArray<LockEvent>
  /** The sessions whose clients should renew at once, because the answer has a notice for them. */
  readonly takeToTell: () => ReadonlyArray<SessionHash>
  /** A command in the form in which the leader has to write it into the log. */
  readonly addressed: (command: LockCommand, isClosed: boolean) => LockCommand
  /** The stamp of the latest entry. */
  readonly time: number
  readonly hasSessions: boolean
  readonly hasSession: (session: SessionHash) => boolean
  /** Whether grants are held back after a restore from a backup. Then the leader has to keep time moving. */
  readonly heldBackMillis: number
  /** The numbers of locks, sessions, grants and waiters. */
  readonly totals: () => Totals
  /** About how much memory sessions and claims take. The history has a limit of its own. */
  readonly bytes: () => number
  /**
   * Whether the state would outgrow `bytesMax` if this command were done, or its account its share of them. `underway`
   * is what earlier commands and this one will add: see RoomRules. Undefined if there is room.
   */
  readonly noRoomFor: (command: LockCommand, underway: number, bytesMax: number) => NoRoom | undefined
  /** The earliest time at which an entry would end something, even without commands. */
  readonly nextDeadline: () => number | undefined
  /** A name that is idle or was never used is a free lock. */
  readonly lock: (name: LockName, now: number) => LockView
  /** The locks that are held, waited for or in lock-delay, ordered by the UTF-8 bytes of their names. */
  readonly locks: (options: LockPageOptions, now: number) => LockPage
  /** A part of the locks that match, the first of them in some order: see LockSearch. */
  readonly search: (query: SearchQuery, now: number) => SearchAnswer
  /** In the order of their creation. */
  readonly sessions: (options: SessionPageOptions, now: number) => SessionPage
  /** The lock with its queue, and estimates of the wait. */
  readonly explain: (name: LockName, now: number) => LockExplained
  /** The present and the remembered past holders of the lock. */
  readonly history: (name: LockName, now: number) => LockPastAndPresent
  /** The present holders with the hashes of their sessions. */
  readonly holders: (name: LockName, now: number) => ReadonlyArray<HolderInside>
  /** The first holders of several locks. */
  readonly keys: (names: ReadonlyArray<LockName>, now: number) => LockKeys
  /** The key view of etcd clients: see `keys/`. */
  readonly readKeys: (txn: KeyTxn) => KeyOutcome
  readonly keyEvents: (query: KeyEventsQuery) => KeyEventPage
  readonly touchedKeys: (after: number | null) => TouchedKeys
  /** Whether the token belongs to a present holder. */
  readonly check: (name: LockName, token: FencingToken) => boolean
  /** What this owner of the session holds or waits for; null if that is nothing. */
  readonly claim: (name: LockName, session: SessionHash, owner: Owner) => OwnClaim | null
  readonly session: (session: SessionHash, now: number) => SessionInside | null
  /** The place of this owner of the session in the queue; null if it does not wait. */
  readonly place: (name: LockName, session: SessionHash, owner: Owner, now: number) => Place | null
  /** The whole state as text. Two tables with equal text will always give equal answers. */
  readonly digest: () => string
  /**
   * Begins a snapshot of the present state, which is cheap. The snapshot is read while later entries are applied.
   * Until it is read, each record that changes is first copied. Only one snapshot can be under way. A block has about
   * `blockBytes`. The snapshot also contains `parts`, unchanged: the data of other state machines that follow the
   * same log. `TableRestoring` returns them.
   */
  readonly snapshot: (blockBytes?: number, parts?: ReadonlyArray<Part>) => SnapshotReader
  /**
   * The earliest format of snapshots that has room for all that was used so far. A node that does not know it cannot
   * follow this log.
   */
  readonly format: FormatVersion
  /** Changes a state from a backup for its new cluster: see `AfterRestore`. Call it before any entry is applied. */
  readonly afterRestore: (options: RestoreOptions) => AfterRestore
}

export interface SnapshotReader {
  /**
   * The next piece, or null at the end. A piece takes a millisecond or two and has at most 256 KiB. Its bytes are
   * overwritten when the next one is read.
   */
  readonly next: () => Uint8Array | null
  /** Ends the snapshot, whether or not it was read. May be called again. */
  readonly end: () => void
}

/** A table that is restored piece by piece, beside the one in use. */
export interface TableRestoring {
  /** Takes the pieces of a snapshot in order; they may be cut anywhere. Throws if it cannot read one. */
  readonly add: (piece: Uint8Array) => void
  /** The restored table. Throws if the snapshot is incomplete. */
  readonly finish: () => LockTable
  /** The other parts of the snapshot. They are complete when the snapshot is. */
  readonly parts: () => ReadonlyArray<Part>
}

/** An empty table at time 0. */
export const makeLockTable = (): LockTable => tableOf(new LockState())

export const restoreLockTable = (): TableRestoring => {
  const restoring = new Restoring()
  return {
    add: (piece) => restoring.add(piece),
    finish: () => tableOf(restoring.finish()),
    parts: () => restoring.parts
  }
}

const tableOf = (initial: LockState): LockTable => {
  let state = initial
  return {
    limit: (limitsOf) => {
      state.accounts.limitsOf = limitsOf
    },
    apply: (time, commands, note, revoked) => applyEntry(state, { time, commands, note, revoked }),
    takeEvents: () => state.chronicle.takeEvents(),
    addressed: (command, isClosed) => addressed(state, command, isClosed),
    takeToTell: () => {
      if (state.toTell.size === 0) return noSessions
      const hashes = [...state.toTell]
      state.toTell.clear()
      return hashes
    },
    get time() {
      return state.time
    },
    get hasSessions() {
      return state.sessions.size > 0
    },
    hasSession: (session) => state.sessions.get(session) !== undefined,
    get heldBackMillis() {
      return Math.max(0, state.grantsAfter - state.time)
    },
    totals: () => ({
      sessions: state.sessions.size,
      locks: state.locks.size,
      held: state.held,
      waiting: state.waiting,
      ...state.fronts.waitingSince()
    }),
    bytes: () => state.records.bytes,
    noRoomFor: (command, underway, bytesMax) => noRoomFor(state, command, state.records.bytes + underway, bytesMax),
    nextDeadline: () => nextDeadline(state),
    ...readsOf(() => state),
    digest: () => [...StateText.lines(state)].join("\n"),
    snapshot: (blockBytes = blockBytesDefault, parts = noParts) => snapshotOf(state, blockBytes, parts),
    get format() {
      return state.format
    },
    afterRestore: (options) => {
      const [renewed, facts] = afterRestore(state, options)
      renewed.accounts.limitsOf = state.accounts.limitsOf
      state = renewed
      return facts
    }
  }
}

const readsOf = (state: () => LockState) =>
  ({
    lock: (name, now) => LockReader.lock(state(), name, now),
    locks: (options, now) => LockReader.locks(state(), options, now),
    search: (query, now) => LockSearch.search(state(), query, now),
    sessions: (options, now) => LockReader.sessions(state(), options, now),
    explain: (name, now) => LockInsight.explain(state(), name, now),
    history: (name, now) => LockInsight.history(state(), name, now),
    holders: (name, now) => LockReader.holders(state(), name, now),
    claim: (name, session, owner) => LockReader.claim(state(), name, session, owner),
    session: (session, now) => LockReader.session(state(), session, now),
    check: (name, token) => LockReader.check(state(), name, token),
    place: (name, session, owner, now) => LockReader.place(state(), name, session, owner, now),
    keys: (names, now) => lockKeys(state(), names, now),
    readKeys: (txn) => readKeys(state(), txn),
    keyEvents: (query) => keyEvents(state(), query),
    touchedKeys: (after) => touchedKeys(state(), after)
  }) satisfies Partial<LockTable>

/** Takes about a millisecond. */
const blockBytesDefault = 65_536

const noSessions: ReadonlyArray<SessionHash> = []

const noParts: ReadonlyArray<Part> = []

const snapshotOf = (state: LockState, blockBytes: number, parts: ReadonlyArray<Part>): SnapshotReader => {
  if (state.snapshot !== undefined) throw new Error("OneSnapshotAtATime: another snapshot has not ended")
  const { chronicle: { history, wallMillis }, created, grantsAfter, lastToken, time } = state
  const moment = { created, grantsAfter, lastToken, time, wallMillis, historyMax: history.max }
  const snapshot = new Snapshotting({
    moment,
    format: state.format,
    hasRevisions: state.revisions.isOn,
    parts,
    first: state.records.first,
    pasts: history.contents(),
    blockBytes
  })
  state.snapshot = snapshot
  const end = (): void => {
    if (state.snapshot === snapshot) state.snapshot = undefined
  }
  return {
    next: () => {
      const piece = snapshot.next()
      if (piece === null) end()
      return piece
    },
    end
  }
}
