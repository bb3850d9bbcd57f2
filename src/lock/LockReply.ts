/**
 * The replies of the lock state machine: one case for every outcome that a caller can get, with the facts it needs.
 *
 * Times are lengths in milliseconds, counted from the replicated time of the entry that settled the request, and
 * never negative. No reply names a session: the node that received the call knows it.
 */
import { Schema } from "effect"
import { Count, FencingToken, LockMode, LockName, Ms, msNamed, Owner, RequestId } from "./Identifiers.ts"
import { KeyOutcome } from "./keys/KeySchema.ts"

/** The name that a client has proven with its key; absent if it has shown none. */
export const account = Schema.optionalKey(Schema.String)

/**
 * There is no end. Then the times beside it, which have to be numbers for earlier releases, are `endlessMs`: see
 * LockFacts.
 */
export const expires = Schema.optionalKey(Schema.Literal("never"))

/**
 * The client has done its work, and the lock stays taken until `expiresInMs` has passed. Absent while somebody relies
 * on the lock.
 */
export const kept = Schema.optionalKey(Schema.Literal(true))

/** One present grant of a lock, as others may see it. */
export const Holder = Schema.Struct({
  label: Schema.String,
  owner: Owner,
  mode: LockMode,
  token: FencingToken,
  heldMs: msNamed("heldMillis"),
  /** Until the session ends unless it is renewed, or until the hold ends if that is sooner. */
  expiresInMs: msNamed("expiresInMillis"),
  expires,
  /** Present if the holder asked for a `maxHoldMs`. */
  holdEndsInMs: Schema.optionalKey(msNamed("holdEndsInMillis")),
  value: Schema.optionalKey(Schema.String),
  /** How many permits it has; absent for one. */
  take: Schema.optionalKey(Count),
  /** How long ago its client has renewed the session. Only detailed views of locks have it. */
  renewedMs: Schema.optionalKey(Ms),
  kept,
  account
})
export type Holder = typeof Holder.Type

/**
 * One step of a deadlock: this client holds the lock, or waits for it if `token` is null, and it waits for the next
 * one.
 */
export const InCircle = Schema.Struct({
  name: LockName,
  label: Schema.String,
  token: Schema.NullOr(FencingToken)
})
export type InCircle = typeof InCircle.Type

/** A grant that is taken back, as its client learns of it. */
export const Notice = Schema.Struct({
  lock: LockName,
  token: FencingToken,
  endsInMs: Ms,
  by: Schema.String,
  reason: Schema.optionalKey(Schema.String)
})
export type Notice = typeof Notice.Type

export const LockReply = Schema.TaggedUnion({
  SessionOpened: { ttlMs: msNamed("ttlMillis"), expiresInMs: msNamed("expiresInMillis") },
  SessionRenewed: {
    ttlMs: msNamed("ttlMillis"),
    expiresInMs: msNamed("expiresInMillis"),
    expires,
    /** The grants that are taken back; absent if there are none. */
    notices: Schema.optionalKey(Schema.Array(Notice))
  },
  /**
   * Also the reply to every waiting acquire of a session when that session ends. `lives` says why a session that has
   * not ended is refused: it was made for another lock, or it is taken back and not renewed any more.
   */
  SessionExpired: { lives: Schema.optionalKey(Schema.Literals(["for-another-lock", "taken-back"])) },
  SessionEnded: {},
  /**
   * The grant, for a first request or a repeated one. `expiresInMs` is 0 if a repeated `seq` had a grant that is
   * over.
   */
  Granted: {
    mode: LockMode,
    owner: Owner,
    token: FencingToken,
    ttlMs: msNamed("ttlMillis"),
    expiresInMs: msNamed("expiresInMillis"),
    expires,
    holdEndsInMs: Schema.optionalKey(msNamed("holdEndsInMillis"))
  },
  /** The acquire did not wait. Lists the oldest `holdersListedMax` grants. */
  LockHeld: { holders: Schema.Array(Holder), queueLength: Count, lockDelayLeftMs: msNamed("lockDelayLeftMillis") },
  WaitTimedOut: {},
  /** The present mode and permits of the lock, or those that this (session, owner) has asked for already. */
  ModeConflict: { mode: LockMode, permits: Count },
  /** A newer attempt of the same (session, owner) has replaced this one, and gets its outcome. */
  Superseded: {},
  /**
   * `ended` says whether this request has ended the grant, or an earlier one had. It is absent in the answer to a copy,
   * and from nodes of earlier releases.
   */
  Released: { ended: Schema.optionalKey(Schema.Boolean) },
  ValueSet: {},
  /** The token of each `Take`, in order. */
  Transacted: { tokens: Schema.Array(Schema.Number) },
  /** A condition of the transaction does not hold. Nothing was done. */
  Conflict: {},
  KeyTxnDone: { outcome: KeyOutcome },
  NotHolder: {},
  /** The `seq` is at or below a `seqDone`, or belongs to another request. Nothing was done. */
  RequestStale: {},
  /** The session has 4,096 outcomes that no `seqDone` covers. Nothing was done. */
  TooManyOutcomes: {},
  /**
   * To an Abandon: whether the waiter left or the grant ended. To the withdrawn attempt, if it was still waiting:
   * true.
   */
  Abandoned: { withdrawn: Schema.Boolean },
  /** The grant ends after `endsInMs`, and with it the other listed locks of its session. */
  Freed: { endsInMs: Ms, alsoEnds: Schema.Array(LockName) },
  /** Other locks would end too, and the caller may not take back all of them. Nothing was done. */
  EndsOthers: {},
  /** Several clients hold the lock, and the request has no token. */
  TokenNeeded: { holders: Count },
  /** The lock can never be granted without a time-out. */
  Deadlock: { circle: Schema.Array(InCircle) },
  /** The account has as much as it may have. Nothing was done. */
  LimitReached: { account: Schema.String, limit: Schema.Literals(["sessions", "locks", "waiters"]), max: Count },
  /**
   * This member of the cluster could not read the command in its log, or is `unheard` and may not. Nothing was done.
   */
  NodeTooOld: { node: Schema.String, unheard: Schema.optionalKey(Schema.Boolean) }
})
export type LockReply = typeof LockReply.Type

export type Granted = typeof LockReply.cases.Granted.Type
export type Deadlock = typeof LockReply.cases.Deadlock.Type
export type LockHeld = typeof LockReply.cases.LockHeld.Type

/** A reply, with the id of its request. */
export const Settled = Schema.Struct({ request: RequestId, reply: LockReply })
export type Settled = typeof Settled.Type

/** A refused acquire lists at most this many holders, so that polling a wide semaphore stays cheap. */
export const holdersListedMax = 100
