/**
 * Read-only queries of the lock table, and their results. Both are sent between nodes, so they are schemas.
 */
import { Schema } from "effect"
import { Count, FencingToken, LockName, Owner, SessionHash } from "./Identifiers.ts"
import { KeyEventPage, KeyEventsQuery, KeyOutcome, KeyTxn, TouchedKeys } from "./keys/EtcdTxnSchemas.ts"
import { SearchQuery, SearchResult } from "./LockSearch.ts"
import type { LockTable } from "./LockTable.ts"
import { HolderWithSession, LockKeys, LockView, OwnClaim, SessionDetail, SessionView } from "./LockView.ts"
import { LockExplanation, LockHolds } from "./QueueAndHistoryViews.ts"

export const LockQuery = Schema.TaggedUnion({
  Lock: { lock: LockName },
  Locks: { prefix: Schema.String, limit: Count, cursor: Schema.NullOr(LockName) },
  Sessions: { limit: Count, cursor: Schema.NullOr(Count) },
  /** Checks whether the token belongs to a current holder. */
  Check: { lock: LockName, token: FencingToken },
  /** Returns a lock's holders with their session hashes. */
  Holders: { lock: LockName },
  /** Returns the grant or waiter of the given session and owner. */
  Claim: { lock: LockName, session: SessionHash, owner: Owner },
  /** Returns the session with the given hash. */
  Session: { session: SessionHash },
  /** Scans one chunk of locks for a search. */
  Search: SearchQuery,
  /** The lock, its queue, and wait estimates. */
  Explain: { lock: LockName },
  /** The current and past holders of the lock. */
  History: { lock: LockName },
  /** Reads several locks atomically. */
  Keys: { locks: Schema.Array(LockName) },
  /** A read-only transaction of an etcd client. */
  KeyRead: { txn: KeyTxn },
  /**
   * Reads the events for an etcd watch. `KeyEvents` and `TouchedKeys` use the node's own revision log, and are never
   * forwarded.
   */
  KeyEvents: KeyEventsQuery.fields,
  /** Lists the etcd keys that changed after a revision. If `after` is null, returns only the current revision. */
  TouchedKeys: { after: Schema.NullOr(Schema.Number) }
})
export type LockQuery = typeof LockQuery.Type

export const LockQueryResult = Schema.TaggedUnion({
  Lock: { view: LockView },
  Locks: { locks: Schema.Array(LockView), cursor: Schema.NullOr(LockName) },
  Sessions: { sessions: Schema.Array(SessionView), cursor: Schema.NullOr(Count) },
  Check: { valid: Schema.Boolean },
  Holders: { holders: Schema.Array(HolderWithSession) },
  Claim: { claim: Schema.NullOr(OwnClaim) },
  Session: { found: Schema.NullOr(SessionDetail) },
  Search: SearchResult,
  Explain: { explained: LockExplanation },
  History: { history: LockHolds },
  Keys: LockKeys.fields,
  KeyRead: { outcome: KeyOutcome },
  KeyEvents: KeyEventPage.fields,
  TouchedKeys: TouchedKeys.fields
})
export type LockQueryResult = typeof LockQueryResult.Type

/** Runs a query against the applied state, with times relative to `now` on the replicated clock. */
export const answer = (table: LockTable, query: LockQuery, now: number): LockQueryResult => {
  switch (query._tag) {
    case "Lock":
      return { _tag: "Lock", view: table.lock(query.lock, now) }
    case "Locks":
      return { _tag: "Locks", ...table.locks({ ...query, cursor: query.cursor ?? undefined }, now) }
    case "Sessions":
      return { _tag: "Sessions", ...table.sessions({ ...query, cursor: query.cursor ?? undefined }, now) }
    case "Check":
      return { _tag: "Check", valid: table.check(query.lock, query.token) }
    case "Holders":
      return { _tag: "Holders", holders: table.holders(query.lock, now) }
    case "Claim":
      return { _tag: "Claim", claim: table.claim(query.lock, query.session, query.owner) }
    case "Session":
      return { _tag: "Session", found: table.session(query.session, now) }
    case "Search":
      return { _tag: "Search", ...table.search(query, now) }
    case "Explain":
      return { _tag: "Explain", explained: table.explain(query.lock, now) }
    case "History":
      return { _tag: "History", history: table.history(query.lock, now) }
    case "Keys":
      return { _tag: "Keys", ...table.keys(query.locks, now) }
    case "KeyRead":
      return { _tag: "KeyRead", outcome: table.readKeys(query.txn) }
    case "KeyEvents":
      return { _tag: "KeyEvents", ...table.keyEvents(query) }
    case "TouchedKeys":
      return { _tag: "TouchedKeys", ...table.touchedKeys(query.after) }
  }
}
