/**
 * The commands of the lock state machine. The payload of a log entry is a batch of commands.
 *
 * Every command has a `request` ID, assigned by the node that received the call and echoed in the reply. Commands
 * contain no clock readings: the entry has a timestamp, and times in commands are durations.
 */
import { Schema } from "effect"
import { withWireName } from "../data/WireName.ts"
import { AcquireParams, acquireParamsOf, newerParamNames, paramFormats, plain } from "./AcquireParams.ts"
import { FencingToken, LockName, Ms, msWithWireName, Owner, RequestId, Seq, SessionHash } from "./Identifiers.ts"
import { KeyTxn } from "./keys/EtcdTxnSchemas.ts"
import { type FormatVersion, newerFormat } from "./snapshot/Format.ts"

/** The account that owns the session, if the client is authenticated. */
const account = Schema.optionalKey(Schema.String)

/** The settings of a new session. A TTL of Infinity means no expiry. */
export const SessionSettings = Schema.Struct({ ttlMs: msWithWireName("ttlMillis"), label: Schema.String, account })
export type SessionSettings = typeof SessionSettings.Type

/**
 * The tokens of the holders that support revocation notices. A state that an early release has stored may not record
 * which holders these are. The leader therefore lists them, and all nodes apply the command identically.
 */
const notifiableTokens = Schema.optionalKey(Schema.Array(FencingToken).pipe(withWireName("hearing")))

/**
 * The other locks that a force-release may end as a side effect, as names or as prefixes ending in `*`. The node that
 * receives the request fills in this list from the caller's permissions. If the list is absent, any lock may end.
 */
const mayEnd = Schema.optionalKey(Schema.Array(Schema.String))

/**
 * A flag that makes every renewal reply repeat the revocation notice until the client acknowledges the loss. The leader
 * sets the flag. Log entries of earlier releases lack it, so they end grants without a notice.
 */
const repeatsNotice = Schema.optionalKey(Schema.Boolean.pipe(withWireName("tells")))

/**
 * A precondition of a transaction on one lock.
 *
 * - `session`: the expected session of the first holder. If absent, the lock must have no holder.
 * - `token`: the expected token of that holder. A session of another protocol can acquire the same lock repeatedly.
 * - `deadline`: the expected expiry time of that session on the replicated clock.
 * - `busy`: whether the lock is expected to be in use (held, waited for, or in a lock-delay).
 */
const Expectation = Schema.Struct({
  lock: LockName,
  session: Schema.optionalKey(SessionHash),
  token: Schema.optionalKey(FencingToken),
  deadline: Schema.optionalKey(Schema.Number),
  busy: Schema.optionalKey(Schema.Boolean)
})
export type Expectation = typeof Expectation.Type

const LockChange = Schema.TaggedUnion({
  /** Acquires a free lock in a new session. */
  Take: { lock: LockName, session: SessionHash, ttlMs: Ms, label: Schema.String, value: Schema.String, account },
  /**
   * Updates a held lock. `ttlMs` renews the holder's session. `newSession` gives that session a new hash, which
   * invalidates any request that was prepared from the lock's old value.
   */
  Update: {
    lock: LockName,
    session: SessionHash,
    ttlMs: Schema.optionalKey(Ms),
    value: Schema.optionalKey(Schema.String),
    newSession: Schema.optionalKey(SessionHash)
  },
  /** Releases the lock and ends the session. */
  Release: { lock: LockName, session: SessionHash }
})
export type LockChange = typeof LockChange.Type

/** One transaction of a batch. With `ifFree`, it is skipped if a lock that it would acquire is in use. */
const TransactStep = Schema.Struct({
  expect: Schema.Array(Expectation),
  changes: Schema.Array(LockChange),
  ifFree: Schema.optionalKey(Schema.Literal(true))
})
export type TransactStep = typeof TransactStep.Type

/** Commands as nodes forward them. In this form, the acquire parameters are flattened into the `Acquire` command. */
export const FlatCommand = Schema.TaggedUnion({
  /** Opens a session. If the session already exists, the command is a duplicate and changes nothing. */
  OpenSession: {
    request: RequestId,
    session: SessionHash,
    ttlMs: msWithWireName("ttlMillis"),
    label: Schema.String,
    /** Whether the client supports revocation notices. */
    notices: Schema.optionalKey(Schema.Boolean),
    account
  },
  /**
   * Restarts the TTL of a live session. A session without an account is assigned to `account`.
   *
   * `ttlMs` changes the TTL (see `ttlFor`), and Infinity removes the expiry. The `leaves` flag starts a minimum hold:
   * the client has finished, but its locks stay taken until the TTL elapses. Both fields are ignored if the sequence
   * number shows that the renewal is a delayed duplicate.
   */
  RenewSession: {
    request: RequestId,
    session: SessionHash,
    account,
    ttlMs: Schema.optionalKey(Ms),
    leaves: Schema.optionalKey(Schema.Boolean),
    seq: Schema.optionalKey(Seq),
    seqDone: Schema.optionalKey(Seq)
  },
  /** Ends a session, releasing all its locks and withdrawing its waiters. */
  EndSession: { request: RequestId, session: SessionHash },
  /**
   * Requests a lock. The `request` ID identifies this attempt. If `waitMs` is 0, the acquire is non-blocking. If the
   * `implicitSession` field is set, the acquire also creates an implicit session that is valid only for this lock.
   */
  Acquire: {
    request: RequestId,
    lock: LockName,
    session: SessionHash,
    owner: Owner,
    ...AcquireParams.fields,
    waitMs: msWithWireName("waitMillis"),
    seq: Schema.optionalKey(Seq),
    seqDone: Schema.optionalKey(Seq),
    implicitSession: Schema.optionalKey(SessionSettings.pipe(withWireName("mint"))),
    notifiableTokens,
    mayEnd,
    repeatsNotice
  },
  /** Releases one grant. If `owner` is absent, the session and the token identify the grant. */
  Release: {
    request: RequestId,
    lock: LockName,
    session: SessionHash,
    owner: Schema.optionalKey(Owner),
    token: FencingToken,
    seq: Schema.optionalKey(Seq),
    seqDone: Schema.optionalKey(Seq),
    /** Records the grant's run key as complete. */
    complete: Schema.optionalKey(Schema.Literal(true))
  },
  /** Changes the value stored with a grant. Only the session that holds the grant may change it. */
  SetValue: { request: RequestId, lock: LockName, session: SessionHash, token: FencingToken, value: Schema.String },
  /**
   * Withdraws one acquire attempt. If the attempt is still waiting, it leaves the queue. If the attempt was granted,
   * the grant ends. The exception is a grant that was also returned to another attempt, since the client may be using
   * it.
   */
  Abandon: { request: RequestId, lock: LockName, session: SessionHash, owner: Owner, attempt: RequestId },
  /**
   * Force-releases a lock. The holder has `withinMs` to release it. Without `token`, the lock must have exactly one
   * holder.
   */
  Free: {
    request: RequestId,
    lock: LockName,
    token: Schema.optionalKey(FencingToken),
    withinMs: Ms,
    /** The name of the caller that requested the force-release, and the reason given. For display only. */
    by: Schema.String,
    reason: Schema.optionalKey(Schema.String),
    /** If true, revokes the holder's whole session, even if its client supports revocation notices. */
    wholeSession: Schema.optionalKey(Schema.Boolean),
    /** Reports what the command would do, without doing it. */
    dryRun: Schema.optionalKey(Schema.Boolean),
    notifiableTokens,
    mayEnd,
    repeatsNotice
  },
  /**
   * Deletes the record of a completed run key, or all records of the lock. With `byPrefix`, `lock` is a prefix, and the
   * command covers one batch of the locks whose names sort after `after`.
   */
  Forget: {
    request: RequestId,
    lock: LockName,
    runKey: Schema.optionalKey(Schema.String),
    byPrefix: Schema.optionalKey(Schema.Literal(true)),
    after: Schema.optionalKey(LockName)
  },
  /** Atomically changes several distinct locks if all preconditions hold (see `TransactRules`). */
  Transact: { request: RequestId, expect: Schema.Array(Expectation), changes: Schema.Array(LockChange) },
  /** Runs transactions in order, and stops before the first one that fails. The earlier ones keep their effect. */
  TransactBatch: { request: RequestId, steps: Schema.Array(TransactStep) },
  /** A transaction of an etcd client: see `keys/`. */
  KeyTxn: { request: RequestId, txn: KeyTxn },
  /** A no-op command that only advances the replicated clock. It has no reply. */
  Tick: {}
})
export type FlatCommand = typeof FlatCommand.Type

type FlatAcquire = typeof FlatCommand.cases.Acquire.Type
export type Acquire = Omit<FlatAcquire, keyof AcquireParams> & { readonly params: AcquireParams }

export type LockCommand = Exclude<FlatCommand, FlatAcquire> | Acquire

export type OpenSession = typeof FlatCommand.cases.OpenSession.Type
export type RenewSession = typeof FlatCommand.cases.RenewSession.Type
export type EndSession = typeof FlatCommand.cases.EndSession.Type
export type Release = typeof FlatCommand.cases.Release.Type
export type Abandon = typeof FlatCommand.cases.Abandon.Type
export type Free = typeof FlatCommand.cases.Free.Type
export type Forget = typeof FlatCommand.cases.Forget.Type
export type SetValue = typeof FlatCommand.cases.SetValue.Type
export type Transact = typeof FlatCommand.cases.Transact.Type
export type TransactBatch = typeof FlatCommand.cases.TransactBatch.Type
export type KeyTxnCommand = typeof FlatCommand.cases.KeyTxn.Type

export const flatten = (command: LockCommand): FlatCommand => {
  if (command._tag !== "Acquire") return command
  const { params, ...acquire } = command
  return { ...acquire, ...params }
}

export const gather = (command: FlatCommand): LockCommand =>
  command._tag === "Acquire" ? unflattenAcquire(command) : command

export const unflattenAcquire = (flat: FlatAcquire): Acquire => {
  const others = Object.entries(flat).filter(([field]) => !(field in AcquireParams.fields))
  return { ...Object.fromEntries(others) as Omit<FlatAcquire, keyof AcquireParams>, params: acquireParamsOf(flat) }
}

/**
 * Returns the oldest snapshot format that supports every feature used by the command. A node that is too old for that
 * format cannot read the command correctly either.
 */
export const formatFor = (command: LockCommand): FormatVersion => {
  switch (command._tag) {
    case "RenewSession":
      return isPlainRenewal(command) ? 2 : 4
    case "Acquire":
      return newerFormat(formatForParams(command.params), command.implicitSession?.ttlMs === Infinity ? 4 : 2)
    case "Free":
      return 3
    case "SetValue":
      return 4
    case "Transact":
      return command.expect.some(({ token }) => token !== undefined) ? 6 : 5
    case "KeyTxn":
      return 5
    case "TransactBatch":
      return 6
    case "Release":
      return command.complete === undefined ? 2 : 7
    case "Forget":
      return 7
    case "OpenSession":
    case "EndSession":
    case "Abandon":
    case "Tick":
      return 2
  }
}

const formatForParams = (params: AcquireParams): FormatVersion => {
  let format: FormatVersion = 2
  if (params === plain) return format
  for (const field of newerParamNames) if (field in params) format = newerFormat(format, paramFormats[field])
  return format
}

/** The TTLs that clients may rely on if the command succeeds. A minimum hold is excluded: its client has finished. */
export const ttlsOf = (command: LockCommand): ReadonlyArray<number> => {
  switch (command._tag) {
    case "OpenSession":
      return ttlsIn([command])
    case "RenewSession":
      return command.leaves === true || isProbe(command) ? [] : ttlsIn([command])
    case "Acquire":
      return ttlsIn([command.implicitSession ?? {}])
    case "Transact":
      return ttlsIn(command.changes)
    case "TransactBatch":
      return command.steps.flatMap(({ changes }) => ttlsIn(changes))
    default:
      return []
  }
}

/** Before their work, clients validate a minimum hold with a renewal that is marked as done, and so changes no TTL. */
const isProbe = ({ seq, seqDone = -1 }: RenewSession): boolean => seq !== undefined && seq <= seqDone

const ttlsIn = (parts: ReadonlyArray<{ readonly _tag?: string; readonly ttlMs?: number }>): ReadonlyArray<number> =>
  parts.flatMap(({ ttlMs }) => ttlMs ?? [])

/** Whether the renewal only restarts the TTL. */
export const isPlainRenewal = ({ leaves, ttlMs }: RenewSession): boolean => leaves === undefined && ttlMs === undefined

/**
 * Moves renewals to the front of a batch, and keeps the other commands in order. After a server pause, this keeps a
 * session from expiring while its renewal waits behind a backlog of commands. A renewal never moves ahead of the
 * command that creates its session.
 */
export const renewalsFirst = (commands: ReadonlyArray<LockCommand>): ReadonlyArray<LockCommand> => {
  const made = new Set<SessionHash>()
  const renewals: Array<LockCommand> = []
  const rest: Array<LockCommand> = []
  for (const command of commands) {
    if (command._tag === "RenewSession" && !made.has(command.session)) renewals.push(command)
    else rest.push(command)
    if (makesSession(command)) made.add(command.session)
  }
  return renewals.length === 0 ? commands : renewals.concat(rest)
}

const makesSession = (command: LockCommand): command is OpenSession | Acquire =>
  command._tag === "OpenSession" || (command._tag === "Acquire" && command.implicitSession !== undefined)
