/**
 * Retries a request on one node after another until the outcome is known. Use it only for requests that are safe to
 * retry: reads, requests with a `seq`, and idempotent writes. Other requests need `withoutRetry`.
 */
import { Clock, Data, Deferred, Effect, Fiber, Random, type Scope } from "effect"
import { OutcomeUnknown } from "../../api/Problems.ts"
import { type ApiClient, problemOf } from "../../client/transport/HttpOperations.ts"

export type SendError = NodeAbandoned | OutcomeUnknown

type Operation<A, E> = (client: ApiClient) => Effect.Effect<A, E>

export interface Send {
  <A, E>(operation: Operation<A, E>): Effect.Effect<A, E | SendError>
  /** Sends a blocking request with failover. Unlike other requests, a blocking request has no response timeout. */
  readonly waiting: <A, E>(operation: Operation<A, E>) => Effect.Effect<A, E | SendError>
  /** Sends a request that is not safe to retry to the current node. */
  readonly withoutRetry: <A, E>(operation: Operation<A, E>) => Effect.Effect<A, E | SendError>
}

interface Node<Address> {
  readonly at: Address
  readonly client: ApiClient
}

/** How long to keep retrying while the outcome is unknown. */
const retryMillisMax = 15_000
/** The response timeout of one attempt. */
const responseMillisMax = 5_000
const backoffMillis = 200

/** A clock for measuring durations, unaffected by changes to the wall clock. */
export const monotonicMillis = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos / 1_000_000n))

/** Creates a request sender that stays on one node until a request fails. Fails if no node is reachable initially. */
export const makeFailover = Effect.fnUntraced(function*<Address, E>(
  addresses: ReadonlyArray<Address>,
  /** Returns the first reachable node. */
  find: (addresses: ReadonlyArray<Address>) => Effect.Effect<Node<Address>, E>
) {
  const select = (node: Node<Address>) => ({ node, abandoned: Deferred.makeUnsafe<never, NodeAbandoned>() })
  let current = select(yield* find(addresses))

  /** Switches to another node. If none is reachable, keeps the current one, which may recover. */
  const failOver = Effect.fnUntraced(function*(one: typeof current) {
    if (current !== one) return
    const others = addresses.filter((address) => address !== one.node.at)
    const next = yield* Effect.orElseSucceed(find([...others, one.node.at]), () => one.node)
    // A concurrent request may have failed over already.
    if (current !== one) return
    current = select(next)
    Deferred.doneUnsafe(one.abandoned, Effect.fail(new NodeAbandoned()))
  })

  const sender = (millisMax: number) => <A, E>(operation: Operation<A, E>) => {
    const isWait = millisMax === Infinity
    const attempt = (triedSince: number | null, mayBeDone: boolean): Effect.Effect<A, E | SendError, Scope.Scope> =>
      Effect.gen(function*() {
        const target = current
        const began = yield* monotonicMillis
        const request = respondsWithin(operation(target.node.client), millisMax)
        // Interrupting a blocking acquire would lose its queue position, so it stays open until its retry completes.
        const response = isWait ? Effect.flatMap(Effect.forkScoped(request), Fiber.join) : request
        const resend = isWait ? Effect.delay(Effect.fail(new ResendDue()), resendMillis) : Effect.never
        const failed = Effect.fnUntraced(function*(error: E | NodeAbandoned | ResendDue) {
          if (error instanceof ResendDue) return yield* attempt(null, true)
          const failedAt = yield* monotonicMillis
          // Time spent waiting on a healthy node does not count against the retry timeout.
          const since = triedSince ?? (failedAt - began > responseMillisMax ? failedAt : began)
          const isNotDone = hadNoEffect(error)
          if (!isRetryable(error) || failedAt - since >= retryMillisMax) {
            return yield* Effect.fail(isNotDone && mayBeDone ? new OutcomeUnknown({}) : error)
          }
          yield* Effect.sleep(backoffMillis * (0.5 + (yield* Random.next)))
          yield* failOver(target)
          return yield* attempt(failedAt - began > responseMillisMax ? null : since, mayBeDone || !isNotDone)
        })
        const first = Effect.raceAllFirst([response, Deferred.await(target.abandoned), resend])
        return yield* first.pipe(Effect.catch(failed))
      })
    return Effect.scoped(attempt(null, false))
  }
  const withoutRetry: Send["withoutRetry"] = (operation) =>
    Effect.suspend(() => respondsWithin(operation(current.node.client), retryMillisMax))
  return Object.assign(sender(responseMillisMax), { waiting: sender(Infinity), withoutRetry }) satisfies Send as Send
})

const respondsWithin = <A, E>(request: Effect.Effect<A, E>, duration: number) =>
  Effect.timeoutOrElse(request, { duration, orElse: () => Effect.fail(new NodeAbandoned()) })

/** Triggers a resend of a long wait before the five-minute timeout of `fetch`. The queue position is kept. */
class ResendDue extends Data.TaggedError("ResendDue") {}
const resendMillis = 120_000

/** Ends an attempt because the node timed out, or because a concurrent request failed over to another node. */
class NodeAbandoned extends Data.TaggedError("NodeAbandoned") {}

/** Whether an error proves that this attempt had no effect. An earlier attempt may still have taken effect. */
const hadNoEffect = (error: unknown): boolean => {
  const problem = problemOf(error)
  return problem?._tag === "NoLeader" || problem?._tag === "Overloaded"
}

/** Whether an error is retryable: the node is unreachable, has no leader, or does not know the outcome. */
const isRetryable = (error: unknown): boolean => {
  const problem = problemOf(error)
  return problem === null || problem._tag === "NoLeader" || problem._tag === "OutcomeUnknown"
}
