/**
 * Read-only views of the lock table. Views are copies, so mutating one does not affect the table.
 *
 * Times are non-negative durations in milliseconds, relative to the reader's `now`. A read expires nothing: a claim
 * past its deadline shows 0 until a log entry ends it.
 */
import { Schema } from "effect"
import { Count, FencingToken, LockMode, LockName, Ms, msNamed, Owner, SessionHash } from "./Identifiers.ts"
import { account, expires, Holder, kept } from "./LockReply.ts"

export const LockView = Schema.Struct({
  name: LockName,
  /** The mode of its holders or lock-delays; null if there are none. */
  mode: Schema.NullOr(LockMode),
  permits: Count,
  /** In grant order. */
  holders: Schema.Array(Holder),
  queueLength: Count,
  /** The time until the lock's last lock-delay ends. */
  lockDelayLeftMs: msNamed("lockDelayLeftMillis"),
  /** The token of the latest grant since the lock was last idle. */
  lastToken: Schema.NullOr(FencingToken)
})
export type LockView = typeof LockView.Type

/** A holder with its session hash, which is enough to release or renew it. Internal to the server; never exposed. */
export const HolderInside = Schema.Struct({ ...Holder.fields, session: SessionHash })
export type HolderInside = typeof HolderInside.Type

/** Several locks in one state, for callers inside the server that base a `Transact` on it. */
export const LockKeys = Schema.Struct({
  /** How much longer grants are withheld after a restore. */
  heldBackMs: Ms,
  keys: Schema.Array(Schema.Struct({
    /** The first holder. `deadline` is when its session ends on the replicated clock; absent if it never does. */
    holder: Schema.NullOr(Schema.Struct({ ...HolderInside.fields, deadline: Schema.optionalKey(Schema.Number) })),
    /** Whether the lock has a holder, a lock-delay or a waiter. */
    busy: Schema.Boolean,
    /** The time left of a lock-delay; absent if there is none. */
    lockDelayLeftMs: Schema.optionalKey(Ms),
    /** The token of the latest ended grant in the history; 0 if there is none. */
    lastToken: Schema.Number
  }))
})
export type LockKeys = typeof LockKeys.Type

/** The claim of one session and owner on a lock. Internal to the server. */
export const OwnClaim = Schema.Struct({
  /** Null while waiting. */
  token: Schema.NullOr(FencingToken),
  value: Schema.optionalKey(Schema.String)
})
export type OwnClaim = typeof OwnClaim.Type

/** A session with all its grants and waiters. Internal to the server. */
export const SessionInside = Schema.Struct({
  ttlMs: Ms,
  expiresInMs: Ms,
  claims: Schema.Array(Schema.Struct({ lock: LockName, owner: Owner, key: Schema.optionalKey(Schema.String) }))
})
export type SessionInside = typeof SessionInside.Type

/** A waiter's queue position, for the node that serves its client. */
export interface Place {
  /** 1 is the head of the queue. */
  readonly position: number
  readonly waitedMs: number
  readonly ttlMs: number
  /** The time until the session expires unless renewed. */
  readonly expiresInMs: number
  /** Whether the session is implicit: created by an acquire, for this lock only. */
  readonly isMinted: boolean
}

export interface LockPage {
  readonly locks: ReadonlyArray<LockView>
  /** Where the next page starts; null if this is the last one. */
  readonly cursor: LockName | null
}

export interface LockPageOptions {
  readonly prefix?: string | undefined
  readonly limit: number
  readonly cursor?: LockName | undefined
}

/** Table-wide counts, maintained incrementally. */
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

/** A session without its ID and hash, either of which other clients could misuse. */
export const SessionView = Schema.Struct({
  label: Schema.String,
  ttlMs: msNamed("ttlMillis"),
  expiresInMs: msNamed("expiresInMillis"),
  expires,
  holds: Count,
  waits: Count,
  kept,
  account
})
export type SessionView = typeof SessionView.Type

export interface SessionPage {
  readonly sessions: ReadonlyArray<SessionView>
  /** A creation sequence number, which reveals nothing about the sessions. */
  readonly cursor: number | null
}

export interface SessionPageOptions {
  readonly limit: number
  readonly cursor?: number | undefined
}
