/**
 * The lock service: all operations on locks and sessions, for every port.
 *
 * An implementation supplies `LockPrimitives`, in which every session operation goes through `perform`. `makeLocks`
 * builds the remaining operations on `perform`. A wrapper such as `GuardedLocks` thus has only one function to
 * intercept.
 *
 * An operation takes effect, fails with a reason, or fails with `OutcomeUnknown`. Inputs must already be within the
 * limits: HTTP and RPC check them while decoding, and the other ports call `checkLimits`.
 *
 * Session IDs stay `Redacted` and appear in no error. An unknown session and a malformed ID get the same error.
 */
import { Context, Effect } from "effect"
import type { Explanation, History } from "../../api/ExplainAndHistorySchemas.ts"
import type { Consistency } from "../../api/FieldSchemas.ts"
import type {
  Acquire,
  Forget,
  Forgotten,
  Free,
  Freed,
  Grant,
  LockPage,
  LockView,
  Waiting
} from "../../api/LockEndpoints.ts"
import type { LockPageOptions, SearchOptions } from "../../api/LockListQuery.ts"
import type { InvalidRequest, NodeTooOld, NotHolder, Unavailable, Unreadable } from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import type { OpenSession, SessionOpened, SessionPage, SessionPageOptions } from "../../api/SessionEndpoints.ts"
import type { SessionHash } from "../../lock/Identifiers.ts"
import type { KeyOutcome, KeyTxn } from "../../lock/keys/EtcdTxnSchemas.ts"
import type { HolderWithSession, LockKeys, OwnClaim, SessionDetail } from "../../lock/LockView.ts"
import { CurrentCaller } from "../access/Caller.ts"
import { awaitReply, type ReplyTo } from "./Propose.ts"
import { type AcquireError, type AcquirePrimitives, makeAcquire } from "./RequestScopedAcquire.ts"
import type { SessionHashes } from "./SessionIds.ts"
import type { MayEnd, OperationOf, OperationTag } from "./SessionOperations.ts"

/** The values that a Redis or etcd client supplies for a lock. */
export interface LockInput {
  readonly lock: string
  readonly value?: string | undefined
  readonly ttlMs?: number | undefined
}

export interface LockPrimitives extends AcquirePrimitives {
  /** Returns the error for the first value that exceeds this node's limits, or null. */
  readonly checkLimits: (input: LockInput) => InvalidRequest | null
  /**
   * Registers a listener that is called after each batch of replies, so that a port can send them in one write. Returns
   * a function that removes the listener.
   */
  readonly onSettled: (listener: () => void) => () => void
  /**
   * Registers a listener that is called when any session has a pending revocation notice. The session should renew
   * immediately, because the renewal's reply carries the notices. Returns a function that removes the listener.
   */
  readonly onNotice: (listener: (session: SessionHash) => void) => () => void
  /** Force-releases a lock. */
  readonly free: (
    name: string,
    request: Free & MayEnd
  ) => Effect.Effect<Freed, NotHolder | InvalidRequest | NodeTooOld | Unavailable>
  /** Deletes records of completed run keys. With a prefix, each batch of locks takes one log entry. */
  readonly forget: (name: string, request: Forget) => Effect.Effect<Forgotten, NodeTooOld | Unavailable>
  /**
   * Returns a lock's holders with their session hashes. Used by the Redis and etcd ports, whose clients have no session
   * IDs. A hash is enough to renew or release a lock, so it must never be sent to a client.
   */
  readonly holders: (
    name: string,
    consistency: Consistency
  ) => Effect.Effect<ReadonlyArray<HolderWithSession>, Unreadable>
  /** Returns the grant or queue position of one owner in a session, or null. Used by the Redis and etcd ports. */
  readonly claim: (
    name: string,
    session: SessionHash,
    owner: string,
    consistency: Consistency
  ) => Effect.Effect<OwnClaim | null, Unreadable>
  /** Whether an owner is known to be in the lock's queue. A node with a stale state queries the leader. */
  readonly isWaiting: (name: string, session: SessionHash, owner: string) => Effect.Effect<boolean>
  /** Whether an owner holds or waits for a lock, according to this node's state. */
  readonly hasClaimHere: (name: string, session: SessionHash, owner: string) => boolean
  /** Returns the session with the given hash, or null. Used by the Redis and etcd ports. */
  readonly session: (session: SessionHash) => Effect.Effect<SessionDetail | null, Unreadable>
  /** Atomically reads the first holder of each of several locks, to prepare a `Transact` command. */
  readonly keys: (
    names: ReadonlyArray<string>,
    consistency: Consistency
  ) => Effect.Effect<LockKeys, Unreadable>
  /** Runs a read-only etcd transaction. Each range in the transaction specifies which locks the caller may read. */
  readonly readKeys: (txn: KeyTxn) => Effect.Effect<KeyOutcome, Unreadable>
  /** Checks whether a current holder of the lock has the given fencing token. The read is always linearizable. */
  readonly check: (name: string, token: number) => Effect.Effect<boolean, Unreadable>
  readonly get: (name: string, consistency: Consistency) => Effect.Effect<LockView, Unreadable>
  readonly explain: (name: string, consistency: Consistency) => Effect.Effect<Explanation, Unreadable>
  readonly history: (name: string, consistency: Consistency) => Effect.Effect<History, Unreadable>
  readonly list: (options: LockPageOptions) => Effect.Effect<LockPage, Unreadable>
  /**
   * Scans all locks in chunks, yielding to other requests in between. `within` restricts the scan to these names and
   * prefixes (which end in `*`).
   */
  readonly search: (
    options: SearchOptions & { readonly within?: ReadonlyArray<string> }
  ) => Effect.Effect<LockPage, Unreadable>
  readonly sessions: (options: SessionPageOptions) => Effect.Effect<SessionPage, Unreadable>
  /**
   * Stops serving requests. Pending requests fail immediately with `NoLeader` or `OutcomeUnknown`, and later requests
   * fail with `NoLeader`. A waiter with an explicit session keeps its queue position, so the client can resume on
   * another node.
   */
  readonly drain: Effect.Effect<void>
}

export interface ExecuteOptions extends SessionHashes {
  readonly seqDone?: number | undefined
  /** If set, the acquire is never withdrawn. For clients that can find out whether they got the lock. */
  readonly keepsGrant?: true
}

export class Locks extends Context.Service<
  Locks,
  LockPrimitives & {
    /**
     * Runs a session operation for the current caller. `E` narrows its possible errors.
     * Interruption stops the wait for the reply, but does not withdraw an operation that has been admitted.
     */
    readonly execute: <Tag extends OperationTag, E extends Problem = Problem>(
      operation: OperationOf<Tag>,
      options: ExecuteOptions
    ) => Effect.Effect<ReplyTo<Tag>, E | Unavailable>
    readonly openSession: (request: OpenSession) => Effect.Effect<SessionOpened, Unavailable>
    /**
     * Acquires a lock. Opens an implicit session if the request has none, and supports long polling.
     *
     * Interruption is treated as a client disconnect: the attempt is withdrawn, even if the lock was just granted. Once
     * the effect has succeeded, the caller is responsible for the grant.
     */
    readonly acquire: (name: string, request: Acquire) => Effect.Effect<Grant, AcquireError | Waiting | Unavailable>
  }
>()("server/Locks") {}

export const makeLocks = (primitives: LockPrimitives): Locks["Service"] => {
  const execute: Locks["Service"]["execute"] = (operation, options) =>
    awaitReply((settle, parent, caller) => {
      const cancel = primitives.perform(operation, { seqDone: undefined, parent, caller, ...options }, settle)
      return () => cancel("detached")
    })
  const openSession = Effect.fnUntraced(function*(request: OpenSession) {
    const { hashes, id } = primitives.newSession(yield* CurrentCaller)
    const { expiresInMs, ttlMs } = yield* execute<"OpenSession", never>({ ...request, _tag: "OpenSession" }, hashes)
    return { session: id, ttlMs, expiresInMs }
  })
  return { ...primitives, execute, openSession, acquire: makeAcquire(primitives) }
}
