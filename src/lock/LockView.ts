/**
 * What readers see of the lock table. Views are copies: changing one does not change the table.
 *
 * Times are lengths in milliseconds from the reader's `now`, and never negative. A view ends nothing: a claim past
 * its deadline is shown with 0 left, until an entry of the log ends it.
 */
import { Schema } from "effect"
import { Count, FencingToken, LockMode, LockName, Ms, msNamed, Owner, SessionHash } from "./Identifiers.ts"
import { account, expires, Holder, kept } from "./LockReply.ts"

export const LockView = Schema.Struct({
  name: LockName,
  /** The mode of its holders or lock-delays; null if there are none. */
  mode: Schema.NullOr(LockMode),
  permits: Count,
  /** In the order of their grants. */
  holders: Schema.Array(Holder),
  queueLength: Count,
  /** Until the last lock-delay of this lock ends. */
  lockDelayLeftMs: msNamed("lockDelayLeftMillis"),
  /** The token of the latest grant since the lock was last idle. */
  lastToken: Schema.NullOr(FencingToken)
})
export type LockView = typeof LockView.Type

/**
 * A holder with the hash of its session, by which it can be released and renewed. Only for callers inside the server:
 * it is shown to nobody.
 */
export const HolderInside = Schema.Struct({ ...Holder.fields, session: SessionHash })
export type HolderInside = typeof HolderInside.Type

/** Several locks in one state, for callers inside the server that base a `Transact` on it. */
export const LockKeys = Schema.Struct({
  /** For how long no lock is granted after a restore. */
  heldBackMs: Ms,
  keys: Schema.Array(Schema.Struct({
    /** The first holder. `deadline` is when its session ends on the replicated clock; absent if it never does. */
    holder: Schema.NullOr(Schema.Struct({ ...HolderInside.fields, deadline: Schema.optionalKey(Schema.Number) })),
    /** Whether the lock has a holder, a lock-delay or a waiter. */
    busy: Schema.Boolean,
    /** The token of the latest ended grant in the history; 0 if there is none. */
    lastToken: Schema.Number
  }))
})
export type LockKeys = typeof LockKeys.Type

/** What one owner of a session has of a lock, for callers inside the server. */
export const OwnClaim = Schema.Struct({
  /** Null if it waits. */
  token: Schema.NullOr(FencingToken),
  value: Schema.optionalKey(Schema.String)
})
export type OwnClaim = typeof OwnClaim.Type

/** A session with all that it holds or waits for, for callers inside the server. */
export const SessionInside = Schema.Struct({
  ttlMs: Ms,
  expiresInMs: Ms,
  claims: Schema.Array(Schema.Struct({ lock: LockName, owner: Owner, key: Schema.optionalKey(Schema.String) }))
})
export type SessionInside = typeof SessionInside.Type

/** A waiter's place in the queue, for the node that serves its client. */
export interface Place {
  /** 1 is next. */
  readonly position: number
  readonly waitedMs: number
  readonly ttlMs: number
  /** Until its session ends unless it is renewed. */
  readonly expiresInMs: number
  /** Whether an acquire made the session, for this lock alone. */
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

/** The sizes of the whole table, which are counted as it changes. */
export interface Totals {
  readonly sessions: number
  /** The locks that are in use. */
  readonly locks: number
  /** The numbers of grants and of waiting acquires. */
  readonly held: number
  readonly waiting: number
  /** When the longest present wait began; absent if nobody waits. */
  readonly waitingSince?: number
}

/** A session without its id and hash, because other clients could misuse either. */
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
  /** Counts creations, so it reveals nothing about the sessions. */
  readonly cursor: number | null
}

export interface SessionPageOptions {
  readonly limit: number
  readonly cursor?: number | undefined
}
