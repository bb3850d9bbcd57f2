/**
 * Turns session operations from every port into commands, and withdraws acquires that no client is waiting for.
 * `GuardedLocks.ts` has already checked the permissions.
 *
 * An operation proceeds after its client disconnects, and a waiter keeps its queue position as long as its session is
 * alive. Optional fields are assigned rather than spread, because this is the hot path.
 */
import { Effect, FiberSet, Schedule, type Tracer } from "effect"
import type { Mutable } from "../../data/EmbeddedSchemaCodec.ts"
import { type AcquireInput, acquireParamsOf } from "../../lock/AcquireParams.ts"
import type { FencingToken, LockName, RequestId, SessionHash } from "../../lock/Identifiers.ts"
import type { KeyTxn } from "../../lock/keys/EtcdTxnSchemas.ts"
import {
  type Acquire,
  type Expectation,
  isPlainRenewal,
  type LockChange,
  type Release,
  type RenewSession,
  type TransactStep
} from "../../lock/LockCommand.ts"
import type { RaftNode, Request } from "../../node/RaftNode.ts"
import { type Caller, noCredentials } from "../access/Caller.ts"
import type { Draining } from "./Drain.ts"
import { isProblem, propose, type Proposer, type Settle } from "./Propose.ts"
import { sessionAccountOf, type SessionHashes } from "./SessionIds.ts"

interface SessionSettings {
  readonly ttlMs: number
  readonly label: string
}

export interface MayEnd {
  /** The other locks that a force-release by this caller may end: see `LockCommand.Free`. Default: all. */
  readonly mayEnd?: ReadonlyArray<string>
}

export interface AcquireOperation extends AcquireInput, MayEnd {
  readonly _tag: "Acquire"
  readonly lock: string
  readonly owner: string
  readonly waitMs: number
  readonly seq?: number
  /** If set, opens an implicit session in the same log entry. The session is valid only for this lock. */
  readonly implicitSession?: SessionSettings
  /** The client's W3C Trace Context. */
  readonly traceparent?: string
}

/**
 * A session renewal. The reply has the effective TTL (see `renewSession` in the lock table). A renewal that sets
 * `ttlMs` or the `leaves` flag carries a sequence number (`seq`), which keeps such changes in order.
 */
interface RenewOperation {
  readonly _tag: "RenewSession"
  readonly ttlMs?: number
  readonly leaves?: boolean
  readonly seq?: number
}

interface ReleaseOperation {
  readonly _tag: "Release"
  readonly lock: string
  readonly owner?: string
  readonly token: number
  readonly seq?: number
}

export type SessionOperation =
  /** Opens a session for the caller's account. The port chooses the session hash, which must be unguessable. */
  | SessionSettings & { readonly _tag: "OpenSession"; readonly notices?: boolean }
  | { readonly _tag: "EndSession" }
  | RenewOperation
  | AcquireOperation
  | ReleaseOperation
  /** Changes the value of one of the session's grants. The reply is `ValueSet`. */
  | { readonly _tag: "SetValue"; readonly lock: string; readonly token: number; readonly value: string }
  /**
   * Transactions specify their own sessions, and are never withdrawn. The node adds the caller's account.
   */
  | {
    readonly _tag: "Transact"
    readonly expect: ReadonlyArray<Expectation>
    readonly changes: ReadonlyArray<LockChange>
  }
  | { readonly _tag: "TransactBatch"; readonly steps: ReadonlyArray<TransactStep> }
  | { readonly _tag: "KeyTxn"; readonly txn: KeyTxn }

export type OperationTag = SessionOperation["_tag"]

export type OperationOf<Tag extends OperationTag> = SessionOperation & { readonly _tag: Tag }

export interface SessionContext extends SessionHashes {
  readonly seqDone: number | undefined
  /** The caller of the operation. Defaults to an unauthenticated caller. */
  readonly caller?: Caller
  /**
   * If set, an acquire with an unknown outcome is not withdrawn. For clients that can find out whether they got the
   * lock, by reading it or by retrying.
   */
  readonly keepsGrant?: true
  /** The parent of the spans that the node records. */
  readonly parent?: Tracer.AnySpan | undefined
}

/**
 * Stops waiting for an operation's reply. The argument decides what happens to a pending acquire:
 *
 * - No argument: the waiter stays queued while its session is alive, and its permission is still checked.
 * - `"withdraw"`: the waiter leaves the queue, or releases the lock if it was granted in the meantime. A node that is
 *   shutting down keeps the waiter queued instead, so that the client can retry on another node.
 * - `"ask again"`: this node drops the request, and the client's next request takes over the queue position.
 */
export type Unsubscribe = (then?: "withdraw" | "ask again") => void

/** Starts an operation, and calls `settle` once with its result. */
export type Perform = (operation: SessionOperation, inSession: SessionContext, settle: Settle) => Unsubscribe

type Node = Proposer & Pick<RaftNode["Service"], "access">

type Withdraw = (attempt: Acquire) => void

/**
 * Returns a function that withdraws one acquire attempt in the background. Later attempts are unaffected.
 *
 * While there is no leader, the withdrawal is retried 30 times; after that, the session's TTL cleans up. If the session
 * has no TTL, the withdrawal is retried until there is a leader.
 */
export const makeWithdraw = (node: Pick<RaftNode["Service"], "nextRequest" | "submit">) =>
  Effect.map(FiberSet.makeRuntime(), (run): Withdraw => ({ lock, implicitSession, owner, request: attempt, session }) => {
    const abandon = Effect.flatMap(
      node.nextRequest,
      (request) => node.submit({ _tag: "Abandon", request, lock, session, owner, attempt })
    )
    const times = implicitSession?.ttlMs === Infinity ? Infinity : 30
    run(Effect.ignore(Effect.retry(abandon, { schedule: Schedule.spaced("1 second"), times })))
  })

export const makePerform =
  (node: Node, draining: Draining, withdraw: Withdraw): Perform => (operation, inSession, settle) => {
    const waitMs = operation._tag === "Acquire" ? operation.waitMs : 0
    const { fallback, parent, session } = inSession
    const start = (hash: SessionHash, settle: Settle): Unsubscribe => {
      let sent: Request | undefined
      const commandFor = (request: RequestId) => sent = commandOf(node, request, hash, operation, inSession)
      const unsubscribe = propose(node, draining, commandFor, waitMs, settle, parent)
      return (then) => {
        unsubscribe()
        if (then === "withdraw" && sent?._tag === "Acquire" && (sent.implicitSession || !draining.isDone)) withdraw(sent)
      }
    }
    if (operation._tag === "Acquire" && operation.implicitSession !== undefined && inSession.keepsGrant !== true) {
      return startInImplicitSession(start, session, settle)
    }
    if (fallback === undefined) return start(session, settle)
    let unsubscribe: Unsubscribe = () => {}
    const first = start(session, (result) => {
      if (unknownSessionReplies.has(result._tag)) unsubscribe = start(fallback, settle)
      else settle(result)
    })
    return (then) => {
      first(then)
      unsubscribe(then)
    }
  }

/**
 * Starts an acquire that opens an implicit session. If the outcome is unknown, the acquire is withdrawn. The client
 * never learns the session ID in that case, so it could neither retry nor release the lock.
 */
const startInImplicitSession = (
  start: (session: SessionHash, settle: Settle) => Unsubscribe,
  session: SessionHash,
  settle: Settle
): Unsubscribe => {
  let unsubscribe: Unsubscribe = () => {}
  unsubscribe = start(session, (result) => {
    if (result._tag === "OutcomeUnknown") unsubscribe("withdraw")
    // Any other error leaves nothing to withdraw.
    if (isProblem(result)) unsubscribe = () => {}
    settle(result)
  })
  return (then) => unsubscribe(then)
}

/**
 * The replies that can mean that the session is stored under the fallback hash. `SessionEnded` is included because
 * ending an unknown session succeeds without effect.
 */
const unknownSessionReplies: ReadonlySet<string> = new Set(["SessionExpired", "NotHolder", "SessionEnded"])

const commandOf = (
  node: Node,
  request: RequestId,
  session: SessionHash,
  operation: SessionOperation,
  inSession: SessionContext
): Request => {
  const { caller = noCredentials, seqDone } = inSession
  switch (operation._tag) {
    case "OpenSession": {
      const { label, notices = false, ttlMs } = operation
      const opened = { _tag: "OpenSession", request, session, ttlMs, label, ...sessionAccountOf(node, caller) } as const
      return notices ? { ...opened, notices } : opened
    }
    case "RenewSession":
      return renewalOf(request, session, operation, inSession)
    case "EndSession":
      return { _tag: "EndSession", request, session }
    case "Acquire": {
      const acquire = acquireOf(request, session, operation, seqDone)
      const { implicitSession } = operation
      return implicitSession === undefined ? acquire : { ...acquire, implicitSession: { ...implicitSession, ...sessionAccountOf(node, caller) } }
    }
    case "SetValue": {
      const { lock, token, value } = operation
      return { _tag: "SetValue", request, lock: lock as LockName, session, token: token as FencingToken, value }
    }
    case "Transact":
      return { request, ...withAccount(operation, sessionAccountOf(node, caller)) }
    case "TransactBatch": {
      const account = sessionAccountOf(node, caller)
      return { _tag: "TransactBatch", request, steps: operation.steps.map((step) => withAccount(step, account)) }
    }
    case "KeyTxn":
      return { _tag: "KeyTxn", request, txn: { ...operation.txn, ...sessionAccountOf(node, caller) } }
    case "Release":
      return releaseOf(request, session, operation, seqDone)
  }
}

const withAccount = <Step extends TransactStep>(step: Step, account: { readonly account: string } | undefined): Step =>
  account === undefined
    ? step
    : { ...step, changes: step.changes.map((change) => change._tag === "Take" ? { ...change, ...account } : change) }

const renewalOf = (
  request: RequestId,
  session: SessionHash,
  { leaves, seq, ttlMs }: RenewOperation,
  { adoptingAccount, seqDone }: SessionContext
): RenewSession => {
  const renewal: Mutable<RenewSession> = { _tag: "RenewSession", request, session }
  if (adoptingAccount !== undefined) renewal.account = adoptingAccount
  if (ttlMs !== undefined) renewal.ttlMs = ttlMs
  if (leaves === true) renewal.leaves = true
  if (isPlainRenewal(renewal)) return renewal
  if (seq !== undefined) renewal.seq = seq
  if (seqDone !== undefined) renewal.seqDone = seqDone
  return renewal
}

const acquireOf = (
  request: RequestId,
  session: SessionHash,
  operation: AcquireOperation,
  seqDone: number | undefined
): Acquire => {
  const { lock, mayEnd, owner, seq, waitMs } = operation
  const params = acquireParamsOf(operation)
  const acquire: Mutable<Acquire> = { _tag: "Acquire", request, lock: lock as LockName, session, owner, params, waitMs }
  if (seq !== undefined) acquire.seq = seq
  if (seqDone !== undefined) acquire.seqDone = seqDone
  if (mayEnd !== undefined) acquire.mayEnd = mayEnd
  return acquire
}

const releaseOf = (
  request: RequestId,
  session: SessionHash,
  { lock, owner, seq, token }: ReleaseOperation,
  seqDone: number | undefined
): Release => {
  const release: Mutable<Release> = {
    _tag: "Release",
    request,
    lock: lock as LockName,
    session,
    token: token as FencingToken
  }
  if (owner !== undefined) release.owner = owner
  if (seq !== undefined) release.seq = seq
  if (seqDone !== undefined) release.seqDone = seqDone
  return release
}
