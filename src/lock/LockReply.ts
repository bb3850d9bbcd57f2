/**
 * The replies of the lock state machine, with one case for each possible outcome.
 *
 * Times are non-negative durations in milliseconds, relative to the replicated time of the entry that settled the
 * request. Replies do not identify the session, because the node that received the call already knows it.
 */
import { Schema } from "effect"
import { Count, FencingToken, LockMode, LockName, Ms, msNamed, Owner, RequestId } from "./Identifiers.ts"
import { KeyOutcome } from "./keys/KeySchema.ts"

/** The client's authenticated account; absent if it presented no key. */
export const account = Schema.optionalKey(Schema.String)

/**
 * Present if there is no expiry. Earlier releases require the accompanying times to be numbers, so they are set to
 * `endlessMs`: see `ReplyFields`.
 */
export const expires = Schema.optionalKey(Schema.Literal("never"))

/**
 * Present during a minimum hold: the client has finished, and the lock stays taken for `expiresInMs`. Absent while a
 * client relies on the lock.
 */
export const kept = Schema.optionalKey(Schema.Literal(true))

/** A current grant, as visible to other clients. */
export const Holder = Schema.Struct({
  label: Schema.String,
  owner: Owner,
  mode: LockMode,
  token: FencingToken,
  heldMs: msNamed("heldMillis"),
  /** The time until the session expires unless renewed, or until the hold ends, whichever is sooner. */
  expiresInMs: msNamed("expiresInMillis"),
  expires,
  /** Present if the holder requested a `maxHoldMs`. */
  holdEndsInMs: Schema.optionalKey(msNamed("holdEndsInMillis")),
  value: Schema.optionalKey(Schema.String),
  /** The number of permits held; absent if 1. */
  take: Schema.optionalKey(Count),
  /** The time since the session was last renewed. Present only in detailed lock views. */
  renewedMs: Schema.optionalKey(Ms),
  kept,
  account
})
export type Holder = typeof Holder.Type

/**
 * One step of a wait-for cycle. This client holds the lock (or waits for it, if `token` is null) and is blocked by the
 * next step.
 */
export const InCircle = Schema.Struct({
  name: LockName,
  label: Schema.String,
  token: Schema.NullOr(FencingToken)
})
export type InCircle = typeof InCircle.Type

/** A revocation notice for one grant, as sent to its client. */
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
    /** The grants that are being force-released; absent if there are none. */
    notices: Schema.optionalKey(Schema.Array(Notice))
  },
  /**
   * Also sent to every waiting acquire of a session when that session ends. If the session still exists, `lives` gives
   * the reason for the rejection: it is bound to another lock, or it was revoked and can no longer be renewed.
   */
  SessionExpired: { lives: Schema.optionalKey(Schema.Literals(["for-another-lock", "taken-back"])) },
  SessionEnded: {},
  /**
   * The grant, for an original or a retried request. `expiresInMs` is 0 if the grant of a repeated `seq` has already
   * ended.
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
  /** A non-blocking acquire failed. Lists the oldest `holdersListedMax` grants. */
  LockHeld: { holders: Schema.Array(Holder), queueLength: Count, lockDelayLeftMs: msNamed("lockDelayLeftMillis") },
  WaitTimedOut: {},
  /** The current mode and permits of the lock, or those that this (session, owner) has already requested. */
  ModeConflict: { mode: LockMode, permits: Count },
  /** A newer attempt of the same (session, owner) has replaced this one and will receive the outcome. */
  Superseded: {},
  /**
   * `ended` is true if this request ended the grant, and false if an earlier one did. It is absent in the reply to a
   * duplicate, and in replies from nodes of earlier releases.
   */
  Released: { ended: Schema.optionalKey(Schema.Boolean) },
  ValueSet: {},
  /** The token of each `Take`, in order. */
  Transacted: { tokens: Schema.Array(Schema.Number) },
  /** A condition of the transaction does not hold. Nothing was done. */
  Conflict: {},
  KeyTxnDone: { outcome: KeyOutcome },
  NotHolder: {},
  /** The `seq` is at or below a `seqDone`, or belongs to another request. Nothing was changed. */
  RequestStale: {},
  /** The session has 4,096 outcomes that no `seqDone` covers. Nothing was changed. */
  TooManyOutcomes: {},
  /**
   * In reply to `Abandon`: whether the waiter left or the grant ended. A withdrawn attempt that was still waiting also
   * gets this reply, with true.
   */
  Abandoned: { withdrawn: Schema.Boolean },
  /** The grant ends after `endsInMs`, together with the listed locks of the same session. */
  Freed: { endsInMs: Ms, alsoEnds: Schema.Array(LockName) },
  /** Other locks would also end, and the caller may not force-release all of them. Nothing was changed. */
  EndsOthers: {},
  /** Several clients hold the lock, and the request has no token. */
  TokenNeeded: { holders: Count },
  /** The acquire is deadlocked: it cannot be granted unless a wait times out. */
  Deadlock: { circle: Schema.Array(InCircle) },
  /** The account has reached a limit. Nothing was changed. */
  LimitReached: { account: Schema.String, limit: Schema.Literals(["sessions", "locks", "waiters"]), max: Count },
  /**
   * This member cannot read the command from its log or, if `unheard`, is not known to be able to. Nothing was changed.
   */
  NodeTooOld: { node: Schema.String, unheard: Schema.optionalKey(Schema.Boolean) }
})
export type LockReply = typeof LockReply.Type

export type Granted = typeof LockReply.cases.Granted.Type
export type Deadlock = typeof LockReply.cases.Deadlock.Type
export type LockHeld = typeof LockReply.cases.LockHeld.Type

/** A reply with its request ID. */
export const Settled = Schema.Struct({ request: RequestId, reply: LockReply })
export type Settled = typeof Settled.Type

/** A rejected acquire lists at most this many holders, so that polling a large semaphore stays cheap. */
export const holdersListedMax = 100
