/**
 * Read-only views of the lock table. Views are copies, so mutating one does not affect the table.
 *
 * Times are non-negative durations in milliseconds, relative to the reader's `now`. A read expires nothing: a grant or
 * waiter past its deadline shows 0 until a log entry ends it.
 */
import { Schema } from "effect"
import { Count, FencingToken, LockMode, LockName, Ms, msWithWireName, Owner, SessionHash } from "./Identifiers.ts"
import { account, expires, Holder, kept } from "./LockReply.ts"

export const LockView = Schema.Struct({
  name: LockName,
  /** The mode of the lock's holders or lock-delays, or null if there are none. */
  mode: Schema.NullOr(LockMode),
  permits: Count,
  /** The lock's current holders, in grant order. */
  holders: Schema.Array(Holder),
  queueLength: Count,
  /** The time until the lock's last lock-delay ends. */
  lockDelayLeftMs: msWithWireName("lockDelayLeftMillis"),
  /** The token of the latest grant since the lock was last idle. */
  lastToken: Schema.NullOr(FencingToken)
})
export type LockView = typeof LockView.Type

/** A holder with its session hash. The hash suffices to release or renew the lock, so it is never sent to clients. */
export const HolderWithSession = Schema.Struct({ ...Holder.fields, session: SessionHash })
export type HolderWithSession = typeof HolderWithSession.Type

/** An atomic read of several locks, which the server uses to prepare a `Transact` command. */
export const LockKeys = Schema.Struct({
  /** How much longer grants are withheld after a restore. */
  heldBackMs: Ms,
  keys: Schema.Array(Schema.Struct({
    /**
     * The lock's first holder. `deadline` is the expiry of its session on the replicated clock, and is absent if the
     * session never expires.
     */
    holder: Schema.NullOr(Schema.Struct({ ...HolderWithSession.fields, deadline: Schema.optionalKey(Schema.Number) })),
    /** Whether the lock has a holder, a lock-delay or a waiter. */
    busy: Schema.Boolean,
    /** The time left of a lock-delay; absent if there is none. */
    lockDelayLeftMs: Schema.optionalKey(Ms),
    /** The token of the latest ended grant in the history; 0 if there is none. */
    lastToken: Schema.Number
  }))
})
export type LockKeys = typeof LockKeys.Type

/** The grant or waiter of one session and owner on a lock. Internal to the server. */
export const OwnClaim = Schema.Struct({
  /** The fencing token of the grant, or null while the acquire is still waiting. */
  token: Schema.NullOr(FencingToken),
  value: Schema.optionalKey(Schema.String)
})
export type OwnClaim = typeof OwnClaim.Type

/** A session with all its grants and waiters. Internal to the server. */
export const SessionDetail = Schema.Struct({
  ttlMs: Ms,
  expiresInMs: Ms,
  claims: Schema.Array(Schema.Struct({ lock: LockName, owner: Owner, key: Schema.optionalKey(Schema.String) }))
})
export type SessionDetail = typeof SessionDetail.Type

/** A waiter's queue position, for the node that serves its client. */
export interface Place {
  /** The position in the lock's wait queue, starting at 1. */
  readonly position: number
  readonly waitedMs: number
  readonly ttlMs: number
  /** The time until the session expires unless renewed. */
  readonly expiresInMs: number
  /** Whether the session is implicit: created by an acquire, for this lock only. */
  readonly isImplicit: boolean
}

export interface LockPage {
  readonly locks: ReadonlyArray<LockView>
  /** The cursor for the next page, or null if this is the last page. */
  readonly cursor: LockName | null
}

export interface LockPageOptions {
  readonly prefix?: string | undefined
  readonly limit: number
  readonly cursor?: LockName | undefined
}

/** Counts for the whole lock table, maintained incrementally. */
export interface Totals {
  readonly sessions: number
  /** The locks that are in use. */
  readonly locks: number
  /** The numbers of grants and of waiting acquires. */
  readonly held: number
  readonly waiting: number
  /** When the longest current wait began; absent if there are no waiters. */
  readonly waitingSince?: number
}

/** The public view of a session. It omits the session's ID and hash, which other clients could misuse. */
export const SessionView = Schema.Struct({
  label: Schema.String,
  ttlMs: msWithWireName("ttlMillis"),
  expiresInMs: msWithWireName("expiresInMillis"),
  expires,
  holds: Count,
  waits: Count,
  kept,
  account
})
export type SessionView = typeof SessionView.Type

export interface SessionPage {
  readonly sessions: ReadonlyArray<SessionView>
  /**
   * The cursor for the next page, or null on the last page. It is a creation sequence number, which reveals no session
   * ID.
   */
  readonly cursor: number | null
}

export interface SessionPageOptions {
  readonly limit: number
  readonly cursor?: number | undefined
}
