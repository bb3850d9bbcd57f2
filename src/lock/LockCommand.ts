/**
 * The commands of the lock state machine. The payload of a log entry is a batch of them.
 *
 * Every command has the id of its `request`, made by the node that received the call, and the reply repeats it. A
 * command contains no clock reading: the entry has a stamp, and all times in commands are lengths.
 */
import { Schema } from "effect"
import { FencingToken, LockName, Ms, msNamed, Owner, RequestId, Seq, SessionHash } from "./Identifiers.ts"
import { KeyTxn } from "./keys/KeySchema.ts"
import type { FormatVersion } from "./snapshot/Format.ts"
import { isShort, Wish, wishOf } from "./Wish.ts"

/** Whose a session is, if its client has shown a key. The first key comes into the log when all members know this. */
const account = Schema.optionalKey(Schema.String)

/** The session that an acquire makes: see `mint` of Acquire. With a TTL of Infinity the grant has no end. */
export const Mint = Schema.Struct({ ttlMs: msNamed("ttlMillis"), label: Schema.String, account })
export type Mint = typeof Mint.Type

/**
 * The tokens of the holders whose clients understand notices. The leader writes it: a node that ran an older release
 * for a while may not know it, and all nodes have to do the same.
 */
const hearing = Schema.optionalKey(Schema.Array(FencingToken))

/**
 * Names of locks, or beginnings of names that end in `*`: what may end besides the lock that is taken back. The node
 * that was asked writes the rights of its caller here. Without it all may end.
 */
const mayEnd = Schema.optionalKey(Schema.Array(Schema.String))

/**
 * A client that loses a grant by this hears of it with each renewal until it has answered. The leader writes it.
 * Entries of earlier releases lack it, and go on ending grants without a word. Nodes of these releases skip it: it
 * decides what clients are told, and never who holds a lock.
 */
const tells = Schema.optionalKey(Schema.Boolean)

/**
 * A condition of a transaction: the session of the lock's first holder, or no holder if `session` is absent. `deadline`
 * is when that session ends on the replicated clock.
 */
const Expectation = Schema.Struct({
  lock: LockName,
  session: Schema.optionalKey(SessionHash),
  deadline: Schema.optionalKey(Schema.Number)
})
export type Expectation = typeof Expectation.Type

const LockChange = Schema.TaggedUnion({
  /** Acquires a free lock in a new session. */
  Take: { lock: LockName, session: SessionHash, ttlMs: Ms, label: Schema.String, value: Schema.String, account },
  /** `ttlMs` renews the session. With `newSession`, requests that were based on the old value no longer find it. */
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

/** Commands in the form in which nodes forward them. Here the fields of a wish are among those of the acquire. */
export const FlatCommand = Schema.TaggedUnion({
  /** Starts a session. If it exists already, the command is a copy and changes nothing. */
  OpenSession: {
    request: RequestId,
    session: SessionHash,
    ttlMs: msNamed("ttlMillis"),
    label: Schema.String,
    /** The client understands notices that a lock is taken back. Older nodes skip this field. */
    notices: Schema.optionalKey(Schema.Boolean),
    account
  },
  /**
   * Starts the TTL of a living session anew. If the session belongs to nobody yet, `account` has it from then on. With
   * `ttlMs` the session gets another TTL: see SessionRules. Infinity takes its end away. With `leaves` its client has
   * done its work and relies on nothing any more: the locks stay taken until the TTL has run. A late copy, which its
   * `seq` shows, changes neither.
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
  /** Releases all locks of the session, withdraws its waiters, and ends it. */
  EndSession: { request: RequestId, session: SessionHash },
  /**
   * Asks for a lock. `request` is the id of this attempt. With `waitMs` 0 it does not wait. With `mint` it also makes
   * the session, for this lock alone.
   */
  Acquire: {
    request: RequestId,
    lock: LockName,
    session: SessionHash,
    owner: Owner,
    ...Wish.fields,
    waitMs: msNamed("waitMillis"),
    seq: Schema.optionalKey(Seq),
    seqDone: Schema.optionalKey(Seq),
    mint: Schema.optionalKey(Mint),
    hearing,
    mayEnd,
    tells
  },
  /** Releases one grant. Without `owner` the session and the token identify it. */
  Release: {
    request: RequestId,
    lock: LockName,
    session: SessionHash,
    owner: Schema.optionalKey(Owner),
    token: FencingToken,
    seq: Schema.optionalKey(Seq),
    seqDone: Schema.optionalKey(Seq)
  },
  /** Gives a grant another value. Only its session can do that. */
  SetValue: { request: RequestId, lock: LockName, session: SessionHash, token: FencingToken, value: Schema.String },
  /**
   * Withdraws `attempt`. A waiter leaves the queue if this is the latest attempt of its (lock, session, owner). A
   * grant ends if no other attempt was answered with it. Otherwise nothing happens, because the client has the answer
   * from another attempt.
   */
  Abandon: { request: RequestId, lock: LockName, session: SessionHash, owner: Owner, attempt: RequestId },
  /**
   * Takes a lock back from a holder, who has `withinMs` to release it. Without `token` the lock must have exactly one
   * holder.
   */
  Free: {
    request: RequestId,
    lock: LockName,
    token: Schema.optionalKey(FencingToken),
    withinMs: Ms,
    /** The name of the caller that takes it back, and the reason, for people to read. */
    by: Schema.String,
    reason: Schema.optionalKey(Schema.String),
    /** Takes back the whole session, even if its client understands notices. */
    wholeSession: Schema.optionalKey(Schema.Boolean),
    /** Only answers what the command would do. */
    dryRun: Schema.optionalKey(Schema.Boolean),
    hearing,
    mayEnd,
    tells
  },
  /** Changes distinct locks atomically if all expectations hold: see TransactRules. */
  Transact: { request: RequestId, expect: Schema.Array(Expectation), changes: Schema.Array(LockChange) },
  /** A transaction of an etcd client: see `keys/`. */
  KeyTxn: { request: RequestId, txn: KeyTxn },
  /** Moves time, as every entry does, and does nothing else. It has no reply. */
  Tick: {}
})
export type FlatCommand = typeof FlatCommand.Type

type FlatAcquire = typeof FlatCommand.cases.Acquire.Type
export type Acquire = Omit<FlatAcquire, keyof Wish> & { readonly wish: Wish }

export type LockCommand = Exclude<FlatCommand, FlatAcquire> | Acquire

export type OpenSession = typeof FlatCommand.cases.OpenSession.Type
export type RenewSession = typeof FlatCommand.cases.RenewSession.Type
export type EndSession = typeof FlatCommand.cases.EndSession.Type
export type Release = typeof FlatCommand.cases.Release.Type
export type Abandon = typeof FlatCommand.cases.Abandon.Type
export type Free = typeof FlatCommand.cases.Free.Type
export type SetValue = typeof FlatCommand.cases.SetValue.Type
export type Transact = typeof FlatCommand.cases.Transact.Type
export type KeyTxnCommand = typeof FlatCommand.cases.KeyTxn.Type

export const flatten = (command: LockCommand): FlatCommand => {
  if (command._tag !== "Acquire") return command
  const { wish, ...acquire } = command
  return { ...acquire, ...wish }
}

export const gather = (command: FlatCommand): LockCommand =>
  command._tag === "Acquire" ? gatherAcquire(command) : command

export const gatherAcquire = (flat: FlatAcquire): Acquire => {
  const others = Object.entries(flat).filter(([field]) => !(field in Wish.fields))
  return { ...Object.fromEntries(others) as Omit<FlatAcquire, keyof Wish>, wish: wishOf(flat) }
}

/**
 * The format of snapshots that came with what the command asks for. A node that does not know this format would misread
 * the command too.
 */
export const formatFor = (command: LockCommand): FormatVersion => {
  switch (command._tag) {
    case "RenewSession":
      return isPlainRenewal(command) ? 2 : 4
    case "Acquire":
      if (command.mint?.ttlMs === Infinity) return 4
      return isShort(command.wish) ? 2 : 3
    case "Free":
      return 3
    case "SetValue":
      return 4
    case "Transact":
    case "KeyTxn":
      return 5
    default:
      return 2
  }
}

/** Whether it only starts the TTL anew, as all renewals of earlier releases do. */
export const isPlainRenewal = ({ leaves, ttlMs }: RenewSession): boolean => leaves === undefined && ttlMs === undefined

/**
 * The batch with its renewals first, and everything else in order. So no client loses its session because of commands
 * that piled up while the server was paused. A renewal never moves before the command of the same batch that makes
 * its session.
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
  command._tag === "OpenSession" || (command._tag === "Acquire" && command.mint !== undefined)
