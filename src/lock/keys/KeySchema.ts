/**
 * Transactions and events of the key view, which presents locks as etcd keys: see `KeyView.ts`.
 *
 * The etcd port validates a request and translates it into these types. Keys and values are strings, and a lease ID is
 * a decimal string because it has 64 bits.
 */
import { Schema } from "effect"
import { Count, FencingToken, LockName, Owner, SessionHash } from "../Identifiers.ts"

const Revision = Schema.Number
const flag = Schema.optionalKey(Schema.Literal(true))

export const KeyRange = Schema.Struct({
  start: Schema.String,
  /** Exclusive. Absent for the single key `start`; empty for no upper bound. */
  end: Schema.optionalKey(Schema.String),
  /** The lock names, and prefixes ending in `*`, that the caller may see. Absent if that covers the whole range. */
  visible: Schema.optionalKey(Schema.Array(Schema.String)),
  /** The locks of the range that the caller may acquire, in the same form. Absent if it may acquire all of them. */
  acquirable: Schema.optionalKey(Schema.Array(Schema.String)),
  /** For a single key that ends in a possible lease ID: the caller's session for that lease. */
  session: Schema.optionalKey(SessionHash)
})
export type KeyRange = typeof KeyRange.Type

export const KeyValue = Schema.Struct({
  key: Schema.String,
  createRevision: Revision,
  modRevision: Revision,
  version: Count,
  value: Schema.String,
  lease: Schema.String,
  /** Present for a client's own queue key once the lock is granted. */
  token: Schema.optionalKey(FencingToken)
})
export type KeyValue = typeof KeyValue.Type

export const KeyCompare = Schema.Struct({
  range: KeyRange,
  target: Schema.Literals(["version", "createRevision", "modRevision", "value", "lease"]),
  result: Schema.Literals(["=", ">", "<", "!="]),
  /** A string for `value` and `lease`. */
  operand: Schema.Union([Schema.Number, Schema.String])
})
export type KeyCompare = typeof KeyCompare.Type

export const KeyOperation = Schema.TaggedUnion({
  /** The fields of etcd's `RangeRequest`, with the same meaning. */
  Get: {
    range: KeyRange,
    limit: Schema.optionalKey(Count),
    /** Only in a read-only transaction, because the revision log is not replicated. */
    revision: Schema.optionalKey(Revision),
    sortTarget: Schema.optionalKey(Schema.Literals(["version", "createRevision", "modRevision", "value"])),
    sortOrder: Schema.optionalKey(Schema.Literals(["ascend", "descend"])),
    keysOnly: flag,
    countOnly: flag,
    minModRevision: Schema.optionalKey(Revision),
    maxModRevision: Schema.optionalKey(Revision),
    minCreateRevision: Schema.optionalKey(Revision),
    maxCreateRevision: Schema.optionalKey(Revision)
  },
  /** Creates a claim, or changes the value of an existing key. An absent `value` or `lease` keeps the current one. */
  Put: {
    range: KeyRange,
    value: Schema.optionalKey(Schema.String),
    /** If `lock` differs from the key, the claim waits in that lock's queue. */
    lease: Schema.optionalKey(Schema.Struct({ id: Schema.String, session: SessionHash, lock: LockName, owner: Owner })),
    /** The caller lacks the permission to acquire the lock. */
    updateOnly: flag
  },
  Delete: { range: KeyRange, unlessGranted: flag },
  /** Fails the transaction if its branch is chosen. */
  Unsupported: { message: Schema.String }
})
export type KeyOperation = typeof KeyOperation.Type
export type KeyGet = typeof KeyOperation.cases.Get.Type
export type KeyPut = typeof KeyOperation.cases.Put.Type
export type KeyDelete = typeof KeyOperation.cases.Delete.Type

/** The caller's account, which decides whose leases are shown and whose keys can be deleted. */
const account = Schema.optionalKey(Schema.String)

/** Each branch has at most one `Put` or `Delete`. */
export const KeyTxn = Schema.Struct({
  compare: Schema.Array(KeyCompare),
  success: Schema.Array(KeyOperation),
  failure: Schema.Array(KeyOperation),
  account
})
export type KeyTxn = typeof KeyTxn.Type

/** For a write, `kvs` has the previous key, if there was one, and `waits` is set if the write has queued a claim. */
const KeyResult = Schema.Struct({
  revision: Revision,
  count: Count,
  more: flag,
  waits: flag,
  kvs: Schema.Array(KeyValue)
})
export type KeyResult = typeof KeyResult.Type

export const KeyOutcome = Schema.TaggedUnion({
  Done: { succeeded: Schema.Boolean, revision: Revision, results: Schema.Array(KeyResult) },
  /** Nothing was changed. `detail` is the key, lock or message that the reason refers to. */
  Rejected: {
    reason: Schema.Literals([
      "revisions-off",
      "legacy-claim",
      "unsupported",
      "hidden",
      "may-not-acquire",
      "lease-not-found",
      "key-not-found",
      "other-lease",
      "other-client",
      "semaphore",
      "several-keys",
      "binary-order",
      "held-back",
      "too-large",
      "compacted",
      "future-revision"
    ]),
    detail: Schema.String
  }
})
export type KeyOutcome = typeof KeyOutcome.Type
export type KeysDone = typeof KeyOutcome.cases.Done.Type
export type KeysRejected = typeof KeyOutcome.cases.Rejected.Type

/** The events in `range` from revision `from` on. */
export const KeyEventsQuery = Schema.Struct({ range: KeyRange, from: Revision, account })
export type KeyEventsQuery = typeof KeyEventsQuery.Type

/** `kv` is absent for a deletion, and `previous` for a creation. */
const KeyEvent = Schema.Struct({
  revision: Revision,
  key: Schema.String,
  kv: Schema.optionalKey(KeyValue),
  previous: Schema.optionalKey(KeyValue)
})
export type KeyEvent = typeof KeyEvent.Type

export const KeyEventPage = Schema.Struct({
  events: Schema.Array(KeyEvent),
  /** The page is complete up to and including this revision. */
  through: Revision,
  /** Later revisions exist already. */
  more: flag,
  /** The page cannot be answered: `through` is the latest forgotten revision, or a lock in the range is hidden. */
  failure: Schema.optionalKey(Schema.Literals(["compacted", "hidden"]))
})
export type KeyEventPage = typeof KeyEventPage.Type

/** Which keys may have changed after a revision. A node uses it to find the watches that have new events. */
export const TouchedKeys = Schema.Struct({
  /** The current revision; 0 while revisions are off. */
  revision: Revision,
  /** Null if some of the changes are forgotten. */
  touched: Schema.NullOr(Schema.Array(Schema.Struct({ revision: Revision, keys: Schema.Array(Schema.String) })))
})
export type TouchedKeys = typeof TouchedKeys.Type
