/**
 * Proposes one command, and reports its reply or the reason for its failure.
 *
 * An admitted command proceeds even if the caller stops waiting. If the node shuts down first, the outcome is unknown.
 */
import { Deferred, Effect, type Tracer } from "effect"
import type { NotAllowed, Unavailable } from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import type { RequestId } from "../../lock/Identifiers.ts"
import type { LockReply } from "../../lock/LockReply.ts"
import type { Sender } from "../../node/admission/Flow.ts"
import type { RaftNode, Request } from "../../node/RaftNode.ts"
import type { StopWaiting } from "../../node/requests/Submitter.ts"
import { type Caller, CurrentCaller, Reauthorize } from "../access/Caller.ts"
import { type Draining, stopped, stopping } from "./Drain.ts"
import { problemOf, unavailable } from "./ErrorMapping.ts"

type CommandOf = (request: RequestId) => Request

export type Proposer = Pick<RaftNode["Service"], "propose">

/** The tags of the replies with which each operation succeeds. */
interface Successes {
  readonly OpenSession: "SessionOpened"
  readonly RenewSession: "SessionRenewed"
  readonly EndSession: "SessionEnded"
  readonly Acquire: "Granted"
  readonly Release: "Released"
  readonly Free: "Freed"
  readonly Forget: "Forgotten"
  readonly SetValue: "ValueSet"
  readonly Transact: "Transacted" | "Conflict"
  readonly TransactBatch: "BatchTransacted"
  readonly KeyTxn: "KeyTxnDone"
}

export type ReplyTo<Tag extends keyof Successes> = Extract<LockReply, { readonly _tag: Successes[Tag] }>

/** A callback that is called once with a command's reply or error. */
export type Settle = (result: LockReply | Problem | NotAllowed) => void

/**
 * Proposes a command, and waits for its reply for up to the request timeout plus `waitMs`. This is the hot path, so no
 * fiber or promise is allocated.
 */
export const propose = (
  node: Proposer,
  draining: Draining,
  commandOf: CommandOf,
  waitMs: number,
  settle: Settle,
  sender: Sender
): StopWaiting => {
  if (draining.isDone) {
    settle(stopping())
    return () => false
  }
  const onDrain = () => {
    unsubscribe()
    settle(stopped())
  }
  draining.watch(onDrain)
  const unsubscribe = node.propose(
    commandOf,
    waitMs,
    (outcome) => {
      draining.unwatch(onDrain)
      if ("failure" in outcome) return settle(unavailable[outcome.failure]())
      const reply = outcome.reply as LockReply
      return settle(problemOf(reply) ?? reply)
    },
    sender
  )
  return (isDetached) => {
    draining.unwatch(onDrain)
    return unsubscribe(isDetached)
  }
}

/**
 * Sends a request for the current caller, and fails if `Reauthorize` denies it as it leaves the admission queue. Such
 * errors are omitted from the type, because every endpoint declares them.
 */
export const asCurrentSender = <A, E>(send: (sender: Sender) => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.withFiber((fiber) => {
    const [{ flow }, reauthorize] = [fiber.getRef(CurrentCaller), fiber.getRef(Reauthorize)]
    if (reauthorize === null) return send({ flow })
    const denied = Deferred.makeUnsafe<never, E>()
    const mayProceed = () => {
      const error = reauthorize()
      if (error !== null) Deferred.doneUnsafe(denied, Effect.fail(error as E))
      return error === null
    }
    return Effect.raceFirst(send({ flow, mayProceed }), Deferred.await(denied))
  })

export const isProblem = <P extends Problem | NotAllowed>(result: LockReply | P): result is P => result instanceof Error

/**
 * Turns a callback-style operation into an effect. `start` receives the fiber's span and caller, and returns the
 * function to call on interruption. The type arguments name the operation and its possible errors.
 */
export const awaitReply = <Tag extends keyof Successes, E extends Problem = never>(
  start: (settle: Settle, parent: Tracer.AnySpan | undefined, caller: Caller) => () => void
) =>
  Effect.withFiber((fiber) =>
    Effect.callback<LockReply, Problem | NotAllowed>((resume) => {
      const settle: Settle = (result) => resume(isProblem(result) ? Effect.fail(result) : Effect.succeed(result))
      return Effect.sync(start(settle, fiber.cache.span, fiber.getRef(CurrentCaller)))
    })
  ) as Effect.Effect<ReplyTo<Tag>, E | Unavailable>
