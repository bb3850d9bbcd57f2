/**
 * The entrance for clients of every kind: each operation in a session comes in here, over any port, and becomes a
 * command. What a client is allowed to do was decided before, by the guard in front: see `GuardedLocks.ts`.
 *
 * An operation goes on after its client has disconnected, and a waiter keeps its place as long as its session lives.
 * Optional fields are assigned and not spread, because there may be very many commands a second.
 */
import type { Tracer } from "effect"
import type { Mutable } from "../../data/BySchema.ts"
import type { FencingToken, LockName, RequestId, SessionHash } from "../../lock/Identifiers.ts"
import type { KeyTxn } from "../../lock/keys/KeySchema.ts"
import {
  type Acquire,
  type Expectation,
  isPlainRenewal,
  type LockChange,
  type Release,
  type RenewSession
} from "../../lock/LockCommand.ts"
import { type Said, wishOf } from "../../lock/Wish.ts"
import type { RaftNode, Request } from "../../node/RaftNode.ts"
import { type Caller, nobody } from "../access/Caller.ts"
import { isProblem, propose, type Proposing, type Settle } from "./Changing.ts"
import type { Draining } from "./Draining.ts"
import type { MayEnd } from "./Freeing.ts"
import { recordedFor, type SessionHashes } from "./SessionIds.ts"
import type { Withdraw } from "./Withdrawing.ts"

interface NewSession {
  readonly ttlMs: number
  readonly label: string
}

interface AcquireAsked extends Said, MayEnd {
  readonly owner: string
  readonly seq?: number
  /** Opens the session as well, in the same entry of the log. It can be used for this lock alone. */
  readonly mint?: NewSession
}

/** The reply says which TTL counts: see `renewSession` of the lock table. A `seq` counts with `ttlMs` or `leaves`. */
interface RenewalAsked {
  readonly _tag: "RenewSession"
  readonly ttlMs?: number
  readonly leaves?: boolean
  readonly seq?: number
}

interface ReleaseAsked {
  readonly _tag: "Release"
  readonly lock: string
  readonly owner?: string
  readonly token: number
  readonly seq?: number
}

export type SessionOperation =
  /** The session belongs to the account of the caller, who chooses its hash. Nobody else may be able to guess it. */
  | NewSession & { readonly _tag: "OpenSession"; readonly notices?: boolean }
  | { readonly _tag: "EndSession" }
  | RenewalAsked
  | AcquireAsked & {
    readonly _tag: "Acquire"
    readonly lock: string
    readonly waitMs: number
    /** W3C Trace Context, if the client traces. */
    readonly traceparent?: string
  }
  | ReleaseAsked
  /** Gives a grant of the session another value. The reply is `ValueSet`. */
  | { readonly _tag: "SetValue"; readonly lock: string; readonly token: number; readonly value: string }
  /** This operation and the next name their own sessions, and are never withdrawn. The node adds the account. */
  | {
    readonly _tag: "Transact"
    readonly expect: ReadonlyArray<Expectation>
    readonly changes: ReadonlyArray<LockChange>
  }
  | { readonly _tag: "KeyTxn"; readonly txn: KeyTxn }

export interface InSession extends SessionHashes {
  readonly seqDone: number | undefined
  /** Absent means a caller without a key. */
  readonly caller?: Caller
  /** The client can learn of a grant by a read or a retry, so an unknown outcome must not withdraw the acquire. */
  readonly keepsGrant?: true
  /** The parent of the spans that the node records. */
  readonly parent?: Tracer.AnySpan | undefined
}

/**
 * The client does not hear the answer any more. An acquire that waits keeps its place as long as its session lives, and
 * the guard goes on to look after it. With `withdraw` it gives up its place, or a grant that it has got meanwhile. But
 * a node that stops leaves waiters in their queues, where a retry at another node finds them. With `ask again` the next
 * request of the client takes over the place, and the node forgets this one.
 */
export type Forget = (then?: "withdraw" | "ask again") => void

export type Perform = (operation: SessionOperation, inSession: InSession, settle: Settle) => Forget

type Node = Proposing & Pick<RaftNode["Service"], "access">

export const makePerform =
  (node: Node, draining: Draining, withdraw: Withdraw): Perform => (operation, inSession, settle) => {
    const waitMs = operation._tag === "Acquire" ? operation.waitMs : 0
    const { former, parent, session } = inSession
    const begin = (hash: SessionHash, settle: Settle): Forget => {
      let asked: Request | undefined
      const commandFor = (request: RequestId) => asked = commandOf(node, request, hash, operation, inSession)
      const forget = propose(node, draining, commandFor, waitMs, settle, parent)
      return (then) => {
        forget()
        if (then === "withdraw" && asked?._tag === "Acquire" && (asked.mint || !draining.isDone)) withdraw(asked)
      }
    }
    if (operation._tag === "Acquire" && operation.mint !== undefined && inSession.keepsGrant !== true) {
      return minting(begin, session, settle)
    }
    if (former === undefined) return begin(session, settle)
    let forget: Forget = () => {}
    const first = begin(session, (answer) => {
      if (goesOn.has(answer._tag)) forget = begin(former, settle)
      else settle(answer)
    })
    return (then) => {
      first(then)
      forget(then)
    }
  }

/** A client that is told of no new session does not ask again in it. So no grant and no waiter may remain there. */
const minting = (
  begin: (session: SessionHash, settle: Settle) => Forget,
  session: SessionHash,
  settle: Settle
): Forget => {
  let forget: Forget = () => {}
  forget = begin(session, (answer) => {
    if (answer._tag === "OutcomeUnknown") forget("withdraw")
    // With any other refusal nothing remains to be withdrawn.
    if (isProblem(answer)) forget = () => {}
    settle(answer)
  })
  return (then) => forget(then)
}

/**
 * Replies that may mean that the session belongs to another account. To end a session that does not exist does
 * nothing.
 */
const goesOn: ReadonlySet<string> = new Set(["SessionExpired", "NotHolder", "SessionEnded"])

const commandOf = (
  node: Node,
  request: RequestId,
  session: SessionHash,
  operation: SessionOperation,
  inSession: InSession
): Request => {
  const { caller = nobody, seqDone } = inSession
  switch (operation._tag) {
    case "OpenSession": {
      const { label, notices = false, ttlMs } = operation
      const opened = { _tag: "OpenSession", request, session, ttlMs, label, ...recordedFor(node, caller) } as const
      return notices ? { ...opened, notices } : opened
    }
    case "RenewSession":
      return renewalOf(request, session, operation, inSession)
    case "EndSession":
      return { _tag: "EndSession", request, session }
    case "Acquire": {
      const acquire = acquireOf(request, session, operation, seqDone)
      const { mint } = operation
      return mint === undefined ? acquire : { ...acquire, mint: { ...mint, ...recordedFor(node, caller) } }
    }
    case "SetValue": {
      const { lock, token, value } = operation
      return { _tag: "SetValue", request, lock: lock as LockName, session, token: token as FencingToken, value }
    }
    case "Transact": {
      const account = recordedFor(node, caller)
      const changes = operation.changes.map((change) => change._tag === "Take" ? { ...change, ...account } : change)
      return { _tag: "Transact", request, expect: operation.expect, changes }
    }
    case "KeyTxn":
      return { _tag: "KeyTxn", request, txn: { ...operation.txn, ...recordedFor(node, caller) } }
    case "Release":
      return releaseOf(request, session, operation, seqDone)
  }
}

const renewalOf = (
  request: RequestId,
  session: SessionHash,
  { leaves, seq, ttlMs }: RenewalAsked,
  { heir, seqDone }: InSession
): RenewSession => {
  const renewal: Mutable<RenewSession> = { _tag: "RenewSession", request, session }
  if (heir !== undefined) renewal.account = heir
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
  asked: Extract<SessionOperation, { readonly _tag: "Acquire" }>,
  seqDone: number | undefined
): Acquire => {
  const { lock, mayEnd, owner, seq, waitMs } = asked
  const wish = wishOf(asked)
  const acquire: Mutable<Acquire> = { _tag: "Acquire", request, lock: lock as LockName, session, owner, wish, waitMs }
  if (seq !== undefined) acquire.seq = seq
  if (seqDone !== undefined) acquire.seqDone = seqDone
  if (mayEnd !== undefined) acquire.mayEnd = mayEnd
  return acquire
}

const releaseOf = (
  request: RequestId,
  session: SessionHash,
  { lock, owner, seq, token }: ReleaseAsked,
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
