/**
 * Turns session operations from every port into commands, and withdraws acquires that no client is waiting for.
 * `Cancellation.ts` decides when, and `GuardedLocks.ts` has already checked the permissions.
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
import type { Flow, Sender } from "../../node/admission/Flow.ts"
import type { RaftNode, Request } from "../../node/RaftNode.ts"
import type { StopWaiting } from "../../node/requests/Submitter.ts"
import { type Caller, noCredentials, type Reauthorize } from "../access/Caller.ts"
import { isHoldfastPackage } from "../clients/ClientIdentity.ts"
import { type AcquireFacts, type Cancel, cancelActionFor, type CancelReason } from "./Cancellation.ts"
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
  readonly complete?: boolean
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
  /** Replaces the caller's agent. An RPC client identifies itself after it has connected. */
  readonly agent?: string | undefined
  /** If set, the acquire is never withdrawn. For clients that can find out whether they got the lock. */
  readonly keepsGrant?: true
  readonly queueMillisMax?: Sender["queueMillisMax"]
  readonly reauthorize?: Reauthorize
  /** The parent of the spans that the node records. */
  readonly parent?: Tracer.AnySpan | undefined
}

/** Starts an operation, and calls `settle` once with its result. */
export type Perform = (operation: SessionOperation, inSession: SessionContext, settle: Settle) => Cancel

type Node = Proposer & Pick<RaftNode["Service"], "access">

type Withdraw = (attempt: Acquire, reason: CancelReason, flow?: Flow) => void

/**
 * Returns a function that withdraws one acquire attempt in the background. Later attempts are unaffected.
 *
 * While there is no leader, the withdrawal is retried 30 times; after that, the session's TTL cleans up. It is retried
 * without limit if the session has no TTL, or after a grace period. No grace period ends during an outage, so those
 * withdrawals cannot accumulate.
 */
export const makeWithdraw = (node: Pick<RaftNode["Service"], "nextRequest" | "submit">) =>
  Effect.map(
    FiberSet.makeRuntime(),
    (run): Withdraw => ({ lock, implicitSession, owner, request: attempt, session }, reason, flow) => {
      const abandon = Effect.flatMap(
        node.nextRequest,
        (request) => node.submit({ _tag: "Abandon", request, lock, session, owner, attempt }, 0, { flow })
      )
      const times = implicitSession?.ttlMs === Infinity || reason === "not-resumed" ? Infinity : 30
      run(Effect.ignore(Effect.retry(abandon, { schedule: Schedule.spaced("1 second"), times })))
    }
  )

export const acquireFactsOf = (
  { implicitSession }: AcquireOperation,
  { keepsGrant }: SessionContext
): AcquireFacts => ({
  isImplicit: implicitSession !== undefined,
  keepsGrant: keepsGrant === true
})

interface Dependencies {
  readonly node: Node
  readonly draining: Draining
  readonly withdraw: Withdraw
}

export const makePerform = (node: Node, draining: Draining, withdraw: Withdraw): Perform => {
  const dependencies = { node, draining, withdraw }
  return (operation, inSession, settle) => {
    const started = new StartedOperation(dependencies, operation, inSession, settle)
    return (reason) => started.cancel(reason)
  }
}

/** Proposes an operation under its session's hash and then, if that session is unknown, under the fallback hash. */
class StartedOperation implements Sender {
  readonly #dependencies: Dependencies
  readonly #operation: SessionOperation
  readonly #inSession: SessionContext
  readonly #settle: Settle
  /** The latest proposed command, unless it has failed or has been withdrawn. */
  #command: Request | undefined = undefined
  #stopWaiting: StopWaiting | undefined = undefined
  #isCanceled = false

  constructor(dependencies: Dependencies, operation: SessionOperation, inSession: SessionContext, settle: Settle) {
    this.#dependencies = dependencies
    this.#operation = operation
    this.#inSession = inSession
    this.#settle = settle
    this.#propose(inSession.session, inSession.fallback)
  }

  get flow(): Flow | undefined {
    return this.#inSession.caller?.flow
  }

  get parent(): Sender["parent"] {
    return this.#inSession.parent
  }

  get isPrompt(): boolean {
    const { agent, caller } = this.#inSession
    return this.#operation._tag === "RenewSession" && !isHoldfastPackage(agent ?? caller?.agent)
  }

  get queueMillisMax(): number | undefined {
    return this.#inSession.queueMillisMax
  }

  mayProceed(): boolean {
    const error = this.#inSession.reauthorize?.() ?? null
    if (error === null) return true
    this.#command = undefined
    this.#stopWaiting?.()
    if (!this.#isCanceled && !this.#dependencies.draining.isDone) this.#settle(error)
    return false
  }

  cancel(reason: CancelReason): void {
    this.#isCanceled = true
    const wasDropped = this.#stopWaiting?.(reason === "detached" || reason === "poll-ended")
    if (wasDropped) this.#command = undefined
    const [operation, command] = [this.#operation, this.#command]
    if (operation._tag !== "Acquire" || command?._tag !== "Acquire") return
    const { draining, withdraw } = this.#dependencies
    const facts = { ...acquireFactsOf(operation, this.#inSession), isDraining: draining.isDone }
    // The other actions depend on permissions, so `GuardedLocks.ts` performs them.
    if (cancelActionFor(reason, facts) !== "withdraw") return
    this.#command = undefined
    withdraw(command, reason, this.flow)
  }

  #propose(session: SessionHash, fallback: SessionHash | undefined): void {
    const { draining, node } = this.#dependencies
    const operation = this.#operation
    this.#stopWaiting = undefined
    const stopWaiting = propose(
      node,
      draining,
      (request) => this.#command = commandOf(node, request, session, operation, this.#inSession),
      operation._tag === "Acquire" ? operation.waitMs : 0,
      (result) => {
        if (fallback !== undefined && unknownSessionReplies.has(result._tag)) return this.#propose(fallback, undefined)
        if (result._tag === "OutcomeUnknown") this.cancel("outcome-unknown")
        else if (isProblem(result)) this.#command = undefined
        this.#settle(result)
      },
      this
    )
    // After a synchronous reply, the fallback command may already be pending.
    this.#stopWaiting ??= stopWaiting
  }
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
      if (implicitSession !== undefined) {
        acquire.implicitSession = { ...implicitSession, ...sessionAccountOf(node, caller) }
      }
      return acquire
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
): Mutable<Acquire> => {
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
  { complete, lock, owner, seq, token }: ReleaseOperation,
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
  if (complete === true) release.complete = true
  return release
}
