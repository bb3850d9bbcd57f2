/**
 * The operations on locks and sessions, for HTTP and for RPC.
 *
 * Every operation has one of three results: it took effect; it did not, with the reason; or the outcome is unknown
 * (`OutcomeUnknown`). The schemas of the API have checked the input. Session ids stay `Redacted`, and no error
 * contains one. An unknown session and a malformed id get the same error.
 */
import { Context, type Effect } from "effect"
import type { Consistency } from "../api/Fields.ts"
import type { Explanation, History } from "../api/LockInsight.ts"
import type { Acquire, Free, Freed, Grant, LockPage, LockView, Waiting } from "../api/Locks.ts"
import type { LockPageOptions, SearchOptions } from "../api/LockSearch.ts"
import type {
  Deadlock,
  InvalidRequest,
  LockHeld,
  ModeConflict,
  NodeTooOld,
  NotHolder,
  RequestStale,
  SessionExpired,
  Unavailable,
  Unreadable,
  WaitTimeout
} from "../api/Problems.ts"
import type { OpenSession, SessionOpened, SessionPage, SessionPageOptions } from "../api/Sessions.ts"
import type { SessionHash } from "../lock/Identifiers.ts"
import type { KeyOutcome, KeyTxn } from "../lock/keys/KeySchema.ts"
import type { HolderInside, LockKeys, OwnClaim, SessionInside } from "../lock/LockView.ts"
import type { MayEnd } from "./cluster/Freeing.ts"
import type { Perform } from "./cluster/Performing.ts"
import type { SessionOf } from "./cluster/SessionIds.ts"

export class Locks extends Context.Service<Locks, {
  readonly openSession: (request: OpenSession, through?: Perform) => Effect.Effect<SessionOpened, Unavailable>
  /**
   * Acquires `through` the entrance that is given, which may have a guard in front, or else through `perform` of this
   * service. It opens a session if the client has none, and waits in pieces if the client asks for that.
   *
   * An interruption means that the caller has disconnected. Then this attempt is withdrawn, whether it waits or was
   * just granted. It can be interrupted during the whole wait. After it has succeeded, its caller is responsible for
   * the grant.
   */
  readonly acquire: (name: string, request: Acquire, through?: Perform) => Effect.Effect<
    Grant,
    | Waiting
    | LockHeld
    | WaitTimeout
    | SessionExpired
    | ModeConflict
    | Deadlock
    | NodeTooOld
    | RequestStale
    | Unavailable
  >
  /** The hash under which the cluster knows a session of this caller. */
  readonly sessionOf: SessionOf
  /**
   * The entrance for clients of every kind. It opens, renews or ends a session, or acquires or releases a lock in one,
   * without a separate fiber. `settle` is called once, with the reply. The returned function cancels that call, and
   * withdraws an acquire only if that is asked. `InSession.ts` offers the same to callers with a fiber.
   */
  readonly perform: Perform
  /**
   * Registers a listener, which is called whenever all outcomes that are known by now have been delivered. So a
   * caller can send outcomes together. The returned function removes the listener.
   */
  readonly onTold: (listener: () => void) => () => void
  /** Takes a lock back from its holder. */
  readonly free: (
    name: string,
    request: Free & MayEnd
  ) => Effect.Effect<Freed, NotHolder | InvalidRequest | NodeTooOld | Unavailable>
  /**
   * Registers a listener, which is called for each session, of any client, that should renew at once. The answer to
   * that renewal lists the locks that are taken back. The returned function removes the listener.
   */
  readonly onNotice: (listener: (session: SessionHash) => void) => () => void
  /**
   * A read for callers inside the server, which act for clients without session ids: each holder with the hash of its
   * session, by which `perform` releases and renews it. No client may see that hash.
   */
  readonly holders: (
    name: string,
    consistency: Consistency
  ) => Effect.Effect<ReadonlyArray<HolderInside>, NodeTooOld | Unreadable>
  /** The same for what one owner of a session holds or waits for; null if that is nothing. */
  readonly claim: (
    name: string,
    session: SessionHash,
    owner: string,
    consistency: Consistency
  ) => Effect.Effect<OwnClaim | null, NodeTooOld | Unreadable>
  /** The same for a session; null if there is none. */
  readonly session: (session: SessionHash) => Effect.Effect<SessionInside | null, NodeTooOld | Unreadable>
  /** The first holders of several locks in one state, on which a `Transact` can be based. */
  readonly keys: (
    names: ReadonlyArray<string>,
    consistency: Consistency
  ) => Effect.Effect<LockKeys, NodeTooOld | Unreadable>
  /** A read-only transaction of an etcd client. Each of its ranges says which locks the caller may see. */
  readonly readKeys: (txn: KeyTxn) => Effect.Effect<KeyOutcome, NodeTooOld | Unreadable>
  /** Whether a present holder has this token. */
  readonly check: (name: string, token: number) => Effect.Effect<boolean, Unreadable>
  readonly get: (name: string, consistency: Consistency) => Effect.Effect<LockView, Unreadable>
  readonly explain: (name: string, consistency: Consistency) => Effect.Effect<Explanation, Unreadable>
  readonly history: (name: string, consistency: Consistency) => Effect.Effect<History, Unreadable>
  readonly list: (options: LockPageOptions) => Effect.Effect<LockPage, Unreadable>
  /**
   * Looks at all locks, a part at a time, so that others have their turn between. `within` are the names and the
   * beginnings of names, ending in `*`, that the caller may look at; all if it is absent.
   */
  readonly search: (
    options: SearchOptions & { readonly within?: ReadonlyArray<string> }
  ) => Effect.Effect<LockPage, NodeTooOld | Unreadable>
  readonly sessions: (options: SessionPageOptions) => Effect.Effect<SessionPage, Unreadable>
  /**
   * Stops serving: every waiting request gets `NoLeader` or `OutcomeUnknown` at once, and later requests do not wait.
   * If a waiter is in a session of its caller, it keeps its place in the queue, where a retry at another node finds
   * it.
   */
  readonly drain: Effect.Effect<void>
}>()("server/Locks") {}
