/**
 * The replies of the lock state machine, with one case for each possible outcome.
 *
 * Times are non-negative durations in milliseconds, relative to the replicated time of the entry that settled the
 * request. Replies do not identify the session, because the node that received the call already knows it.
 */
import { Schema } from "effect"
import { withWireName } from "../data/WireName.ts"
import { Count, FencingToken, LockMode, LockName, Ms, msWithWireName, Owner, RequestId } from "./Identifiers.ts"
import { KeyOutcome } from "./keys/EtcdTxnSchemas.ts"

/** The client's authenticated account. Absent if the client presented no key. */
export const account = Schema.optionalKey(Schema.String)

/**
 * Marks a session or grant that never expires. Its duration fields are then set to `endlessMs` (see `ReplyFields`),
 * because the protocols require numbers in those fields.
 */
export const expires = Schema.optionalKey(Schema.Literal("never"))

/**
 * Marks a lock in its minimum hold: the client has finished, but the lock stays taken for `expiresInMs`. Absent while
 * the client is still using the lock.
 */
export const kept = Schema.optionalKey(Schema.Literal(true))

/** The run key of a grant or waiter, if its acquire had one. */
export const runKey = Schema.optionalKey(Schema.String)

/** The grant that completed a run key. The time is the leader's wall clock in Unix milliseconds, for display only. */
export const CompletedRun = Schema.Struct({
  runKey: Schema.String,
  token: FencingToken,
  label: Schema.String,
  completedAtMs: Schema.Number
})
export type CompletedRun = typeof CompletedRun.Type

/** A current grant, as visible to other clients. */
export const Holder = Schema.Struct({
  label: Schema.String,
  owner: Owner,
  mode: LockMode,
  token: FencingToken,
  heldMs: msWithWireName("heldMillis"),
  /** The time left until the session expires (unless renewed) or the maximum hold ends, whichever is sooner. */
  expiresInMs: msWithWireName("expiresInMillis"),
  expires,
  /** The time until the maximum hold ends. Present only if the holder specified `maxHoldMs`. */
  holdEndsInMs: Schema.optionalKey(msWithWireName("holdEndsInMillis")),
  value: Schema.optionalKey(Schema.String),
  /** The number of permits held; absent if 1. */
  take: Schema.optionalKey(Count),
  /** The time since the session was last renewed. Present only in detailed lock views. */
  renewedMs: Schema.optionalKey(Ms),
  kept,
  account,
  runKey
})
export type Holder = typeof Holder.Type

/**
 * One step of a wait-for cycle: a client that holds the named lock, or waits for it if `token` is null. This client is
 * blocked by the client in the next step.
 */
export const CycleStep = Schema.Struct({
  name: LockName,
  label: Schema.String,
  token: Schema.NullOr(FencingToken)
})
export type CycleStep = typeof CycleStep.Type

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
  SessionOpened: { ttlMs: msWithWireName("ttlMillis"), expiresInMs: msWithWireName("expiresInMillis") },
  SessionRenewed: {
    ttlMs: msWithWireName("ttlMillis"),
    expiresInMs: msWithWireName("expiresInMillis"),
    expires,
    /** The grants that are being force-released; absent if there are none. */
    notices: Schema.optionalKey(Schema.Array(Notice))
  },
  /**
   * The reply to a request whose session has ended or cannot be used. When a session ends, each of its waiting acquires
   * gets this reply too. If the session still exists, the `lives` field says why it is unusable: it is bound to another
   * lock, or it has been revoked.
   */
  SessionExpired: { lives: Schema.optionalKey(Schema.Literals(["for-another-lock", "taken-back"])) },
  SessionEnded: {},
  /**
   * The acquire succeeded. If the request is a duplicate and the original grant has already ended, `expiresInMs` is 0.
   */
  Granted: {
    mode: LockMode,
    owner: Owner,
    token: FencingToken,
    ttlMs: msWithWireName("ttlMillis"),
    expiresInMs: msWithWireName("expiresInMillis"),
    expires,
    holdEndsInMs: Schema.optionalKey(msWithWireName("holdEndsInMillis"))
  },
  /**
   * A non-blocking acquire failed because the lock is taken. The reply lists up to `holdersListedMax` holders, oldest
   * first.
   */
  LockHeld: {
    holders: Schema.Array(Holder),
    queueLength: Count,
    lockDelayLeftMs: msWithWireName("lockDelayLeftMillis")
  },
  WaitTimedOut: {},
  /** The lock has completed the acquire's run key. The acquire is not in the queue, and has no token. */
  AlreadyDone: { run: CompletedRun },
  /**
   * The acquire conflicts with the lock's current mode or permit limit, or with an earlier acquire by the same session
   * and owner. The reply contains the mode and limit that are in effect.
   */
  ModeConflict: { mode: LockMode, permits: Count },
  /** The same session and owner sent a newer acquire attempt, which replaces this attempt and gets the outcome. */
  Superseded: {},
  /**
   * The lock is released. The `ended` field is true if this request ended the grant, and false if an earlier request
   * did. The field is absent in the reply to a duplicate. The reply to a completion has `completed`, which is true if
   * the lock has a record with the request's token.
   */
  Released: { ended: Schema.optionalKey(Schema.Boolean), completed: Schema.optionalKey(Schema.Boolean) },
  /** `count` records were deleted. Unless `cursor` is null, the prefix has more locks after that name. */
  Forgotten: { count: Count, cursor: Schema.NullOr(LockName) },
  ValueSet: {},
  /** The transaction succeeded. `tokens` has the fencing token of each `Take` change, in order. */
  Transacted: { tokens: Schema.Array(Schema.Number) },
  /** For each step of a batch before the first failure, the tokens as in `Transacted`, or null if it was skipped. */
  BatchTransacted: { steps: Schema.Array(Schema.NullOr(Schema.Array(Schema.Number))) },
  /** A condition of the transaction does not hold. Nothing was done. */
  Conflict: {},
  KeyTxnDone: { outcome: KeyOutcome },
  NotHolder: {},
  /**
   * The request's sequence number has already been acknowledged (`seqDone`), or belongs to a different request. Nothing
   * was changed.
   */
  RequestStale: {},
  /**
   * The session has reached its limit of 4,096 stored outcomes that the client has not acknowledged (`seqDone`).
   * Nothing was changed.
   */
  TooManyOutcomes: {},
  /**
   * The reply to an `Abandon` command, and to the waiting acquire that the command withdraws. The `withdrawn` field is
   * true if the command removed a waiter or ended a grant.
   */
  Abandoned: { withdrawn: Schema.Boolean },
  /**
   * The force-release succeeded. The grant ends after `endsInMs`, together with the listed locks of the same session.
   */
  Freed: { endsInMs: Ms, alsoEnds: Schema.Array(LockName) },
  /** Rejects a force-release that would also end locks for which the caller lacks permission. Nothing was changed. */
  EndsOthers: {},
  /** The force-release needs a token, because the lock has several holders. */
  TokenNeeded: { holders: Count },
  /** The acquire is deadlocked: it cannot be granted unless a wait times out. */
  Deadlock: { circle: Schema.Array(CycleStep) },
  /** The account has reached a limit. Nothing was changed. */
  LimitReached: { account: Schema.String, limit: Schema.Literals(["sessions", "locks", "waiters"]), max: Count },
  /** The records of run keys have used up their share of the memory, or that of `account`. Nothing was changed. */
  RunKeysFull: { account },
  /**
   * The named member runs a release that is too old to apply the command. With `versionUnknown`, the member's
   * release is unknown and is assumed to be too old. Nothing was changed.
   */
  NodeTooOld: { node: Schema.String, versionUnknown: Schema.optionalKey(Schema.Boolean.pipe(withWireName("unheard"))) }
})
export type LockReply = typeof LockReply.Type

export type Granted = typeof LockReply.cases.Granted.Type
export type Deadlock = typeof LockReply.cases.Deadlock.Type
export type LockHeld = typeof LockReply.cases.LockHeld.Type

/** A reply with its request ID. */
export const Settled = Schema.Struct({ request: RequestId, reply: LockReply })
export type Settled = typeof Settled.Type

/** The maximum number of holders in a `LockHeld` reply. The limit keeps polling a large semaphore cheap. */
export const holdersListedMax = 100
