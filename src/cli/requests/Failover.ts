/**
 * Retries a request on one node after another until the outcome is known. Use it only for requests that are safe to
 * retry: reads, requests with a `seq`, and idempotent writes.
 */
import { Clock, Deferred, Effect, Fiber, Random, type Scope } from "effect"
import { OutcomeUnknown } from "../../api/Problems.ts"
import { type ApiClient, problemOf } from "../../client/transport/HttpOperations.ts"

export interface Ask {
  <A>(operation: (client: ApiClient) => Effect.Effect<A, unknown>): Effect.Effect<A, unknown>
  /** The same for a blocking request, which has no response timeout. */
  readonly waiting: <A>(operation: (client: ApiClient) => Effect.Effect<A, unknown>) => Effect.Effect<A, unknown>
}

interface Node<Address> {
  readonly at: Address
  readonly client: ApiClient
}

/** How long to keep retrying while the outcome is unknown. */
const tryMillisMax = 15_000
/** The response timeout of one attempt. */
const answerMillisMax = 5_000
const pauseMillis = 200

/** A clock for measuring durations, unaffected by changes to the wall clock. */
export const monotonicMillis = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos / 1_000_000n))

/** Fails if no node is reachable initially. All requests use the same node until one of them fails over. */
export const makeAsk = Effect.fnUntraced(function*<Address, E>(
  addresses: ReadonlyArray<Address>,
  /** Returns the first reachable node. */
  find: (addresses: ReadonlyArray<Address>) => Effect.Effect<Node<Address>, E>
) {
  const present = (node: Node<Address>) => ({ node, left: Deferred.makeUnsafe<never, NodeLeft>() })
  let now = present(yield* find(addresses))

  /** Switches to another node. If none is reachable, keeps the current one, which may recover. */
  const leave = Effect.fnUntraced(function*(one: typeof now) {
    if (now !== one) return
    const others = addresses.filter((address) => address !== one.node.at)
    const next = yield* Effect.orElseSucceed(find([...others, one.node.at]), () => one.node)
    // A concurrent request may have failed over already.
    if (now !== one) return
    now = present(next)
    Deferred.doneUnsafe(one.left, Effect.fail(new NodeLeft()))
  })

  type Answering<A> = Effect.Effect<A, unknown, Scope.Scope>

  const asking = (millisMax: number) => <A>(operation: (client: ApiClient) => Effect.Effect<A, unknown>) => {
    const isWait = millisMax === Infinity
    const attempt = (triedSince: number | null, mayBeDone: boolean): Answering<A> =>
      Effect.gen(function*() {
        const asked = now
        const began = yield* monotonicMillis
        const answer = Effect.timeoutOrElse(operation(asked.node.client), {
          duration: millisMax,
          orElse: () => Effect.fail(new NodeLeft())
        })
        // Interrupting a wait removes it from the queue, so it stays open until its retry has completed.
        const answered = isWait ? Effect.flatMap(Effect.forkScoped(answer), Fiber.join) : answer
        const again = isWait ? Effect.delay(Effect.fail(new AskedLongAgo()), waitAgainMillis) : Effect.never
        const failed = Effect.fnUntraced(function*(error: unknown) {
          if (error instanceof AskedLongAgo) return yield* attempt(null, true)
          const failedAt = yield* monotonicMillis
          // Time spent waiting on a healthy node does not count against the retry timeout.
          const since = triedSince ?? (failedAt - began > answerMillisMax ? failedAt : began)
          const isNotDone = saysNotDone(error)
          if (!isToAskAgain(error) || failedAt - since >= tryMillisMax) {
            return yield* Effect.fail(isNotDone && mayBeDone ? new OutcomeUnknown({}) : error)
          }
          yield* Effect.sleep(pauseMillis * (0.5 + (yield* Random.next)))
          yield* leave(asked)
          return yield* attempt(failedAt - began > answerMillisMax ? null : since, mayBeDone || !isNotDone)
        })
        const first = Effect.raceAllFirst([answered, Deferred.await(asked.left), again])
        return yield* first.pipe(Effect.catch(failed))
      })
    return Effect.scoped(attempt(null, false))
  }
  return Object.assign(asking(answerMillisMax), { waiting: asking(Infinity) }) satisfies Ask as Ask
})

/** Node's `fetch` times out after five minutes, so a long wait is resent earlier. It keeps its queue position. */
class AskedLongAgo extends Error {}
const waitAgainMillis = 120_000

/** The node timed out, or a concurrent request has failed over to another node. */
class NodeLeft extends Error {}

/** This attempt had no effect, although an earlier attempt may have had one. */
const saysNotDone = (error: unknown): boolean => {
  const problem = problemOf(error)
  return problem?._tag === "NoLeader" || problem?._tag === "Overloaded"
}

/** The node is unreachable, has no leader, or does not know the outcome. */
const isToAskAgain = (error: unknown): boolean => {
  const problem = problemOf(error)
  return problem === null || problem._tag === "NoLeader" || problem._tag === "OutcomeUnknown"
}
