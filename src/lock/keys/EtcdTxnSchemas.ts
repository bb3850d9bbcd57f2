/**
 * Transactions and events of the key view, which presents locks as etcd keys: see `LocksAsEtcdKeys.ts`.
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
  /** The exclusive end of the key range. Absent for the single key `start`, and empty for no upper bound. */
  end: Schema.optionalKey(Schema.String),
  /**
   * The lock names and prefixes (ending in `*`) that the caller may read. Absent if the caller may read the whole
   * range.
   */
  visible: Schema.optionalKey(Schema.Array(Schema.String)),
  /**
   * The lock names and prefixes that the caller may acquire. Absent if the caller may acquire every lock in the range.
   */
  acquirable: Schema.optionalKey(Schema.Array(Schema.String)),
  /** If the key ends in a lease ID, the caller's session for that lease. Never set for a range of keys. */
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
  /** The fencing token. Present only on a client's own queue key, after the lock has been granted. */
  token: Schema.optionalKey(FencingToken)
})
export type KeyValue = typeof KeyValue.Type

export const KeyCompare = Schema.Struct({
  range: KeyRange,
  target: Schema.Literals(["version", "createRevision", "modRevision", "value", "lease"]),
  result: Schema.Literals(["=", ">", "<", "!="]),
  /** The value to compare with: a string for the targets `value` and `lease`, and otherwise a number. */
  operand: Schema.Union([Schema.Number, Schema.String])
})
export type KeyCompare = typeof KeyCompare.Type

export const KeyOperation = Schema.TaggedUnion({
  /** The fields of etcd's `RangeRequest`, with the same meaning. */
  Get: {
    range: KeyRange,
    limit: Schema.optionalKey(Count),
    /** The revision to read at. Allowed only in a read-only transaction, because the revision log is not replicated. */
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
  /**
   * Creates a key, which acquires or waits for a lock, or changes the value of an existing key. If `value` or `lease`
   * is absent, the key keeps its current value or lease.
   */
  Put: {
    range: KeyRange,
    value: Schema.optionalKey(Schema.String),
    /** The key's lease and lock. If the lock name differs from the key, the key is an entry in that lock's queue. */
    lease: Schema.optionalKey(Schema.Struct({ id: Schema.String, session: SessionHash, lock: LockName, owner: Owner })),
    /** Set if the caller lacks permission to acquire the lock, and so may only update an existing key. */
    updateOnly: flag
  },
  Delete: { range: KeyRange, unlessGranted: flag },
  /** An unsupported etcd operation. The transaction fails if it takes the branch that contains this operation. */
  Unsupported: { message: Schema.String }
})
export type KeyOperation = typeof KeyOperation.Type
export type KeyGet = typeof KeyOperation.cases.Get.Type
export type KeyPut = typeof KeyOperation.cases.Put.Type
export type KeyDelete = typeof KeyOperation.cases.Delete.Type

/** The caller's account. It determines which leases the caller can see and which keys the caller can delete. */
const account = Schema.optionalKey(Schema.String)

/** An etcd transaction. Each branch has at most one `Put` or `Delete`. */
export const KeyTxn = Schema.Struct({
  compare: Schema.Array(KeyCompare),
  success: Schema.Array(KeyOperation),
  failure: Schema.Array(KeyOperation),
  account
})
export type KeyTxn = typeof KeyTxn.Type

/**
 * The result of one operation in an etcd transaction. For a write, `kvs` has the previous key, if any, and the `waits`
 * flag is set if the write added a waiter.
 */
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
  /**
   * The transaction was rejected, and nothing was changed. `detail` is the key, lock or message that the reason refers
   * to.
   */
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

/** A query for the watch events in `range`, starting at revision `from`. */
export const KeyEventsQuery = Schema.Struct({ range: KeyRange, from: Revision, account })
export type KeyEventsQuery = typeof KeyEventsQuery.Type

/** An etcd watch event. `kv` is absent for a deletion, and `previous` is absent for a creation. */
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
  /** Set if there are more revisions after this page. */
  more: flag,
  /**
   * Why the events are unavailable. `compacted` means that the revisions up to `through` have been compacted. `hidden`
   * means that the range contains a lock that the caller may not read.
   */
  failure: Schema.optionalKey(Schema.Literals(["compacted", "hidden"]))
})
export type KeyEventPage = typeof KeyEventPage.Type

/** The keys that may have changed after a revision. A node uses them to find the etcd watches that have new events. */
export const TouchedKeys = Schema.Struct({
  /** The current etcd revision, or 0 if revisions are not enabled yet. */
  revision: Revision,
  /** The changed keys for each revision, or null if some of those revisions have been compacted. */
  touched: Schema.NullOr(Schema.Array(Schema.Struct({ revision: Revision, keys: Schema.Array(Schema.String) })))
})
export type TouchedKeys = typeof TouchedKeys.Type
