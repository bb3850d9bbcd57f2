/**
 * Sends a request to one node after the other until one of them knows the outcome. Only for requests that are safe to
 * repeat: reads, requests with a `seq`, and those that do no harm when done twice.
 */
import { Clock, Deferred, Effect, Fiber, Random, type Scope } from "effect"
import { OutcomeUnknown } from "../../api/Problems.ts"
import { type ApiClient, problemOf } from "../../client/transport/HttpOperations.ts"

export interface Ask {
  <A>(operation: (client: ApiClient) => Effect.Effect<A, unknown>): Effect.Effect<A, unknown>
  /** The same for requests that a node may leave unanswered for long, because they wait. */
  readonly waiting: <A>(operation: (client: ApiClient) => Effect.Effect<A, unknown>) => Effect.Effect<A, unknown>
}

interface Node<Address> {
  readonly at: Address
  readonly client: ApiClient
}

/** How long it goes on trying while no node knows the outcome. */
const tryMillisMax = 15_000
/** How long a node may take to answer. */
const answerMillisMax = 5_000
const pauseMillis = 200

/** A clock for durations, which changes of the time of day do not affect. */
export const monotonicMillis = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos / 1_000_000n))

/** Fails if no node answers at the start. All requests go to the same node until that one is given up. */
export const makeAsk = Effect.fnUntraced(function*<Address, E>(
  addresses: ReadonlyArray<Address>,
  /** Returns the first of these nodes that answers. */
  find: (addresses: ReadonlyArray<Address>) => Effect.Effect<Node<Address>, E>
) {
  const present = (node: Node<Address>) => ({ node, left: Deferred.makeUnsafe<never, NodeLeft>() })
  let now = present(yield* find(addresses))

  /** Chooses another node. If none answers now, it keeps the same one, which may answer later. */
  const leave = Effect.fnUntraced(function*(one: typeof now) {
    if (now !== one) return
    const others = addresses.filter((address) => address !== one.node.at)
    const next = yield* Effect.orElseSucceed(find([...others, one.node.at]), () => one.node)
    // Another request may have changed the node meanwhile.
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
        // If a wait is interrupted, its node takes it out of the queue, unless it was sent again before that.
        const answered = isWait ? Effect.flatMap(Effect.forkScoped(answer), Fiber.join) : answer
        const again = isWait ? Effect.delay(Effect.fail(new AskedLongAgo()), waitAgainMillis) : Effect.never
        const failed = Effect.fnUntraced(function*(error: unknown) {
          if (error instanceof AskedLongAgo) return yield* attempt(null, true)
          const failedAt = yield* monotonicMillis
          // The node had answered well until then, so the time of the wait does not count.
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

/** A long wait is sent again and keeps its place in the queue, because Node's fetch gives up after five minutes. */
class AskedLongAgo extends Error {}
const waitAgainMillis = 120_000

/** The node is silent, or another request has given it up. */
class NodeLeft extends Error {}

/** This node has done nothing. An earlier one may have done the request. */
const saysNotDone = (error: unknown): boolean => {
  const problem = problemOf(error)
  return problem?._tag === "NoLeader" || problem?._tag === "Overloaded"
}

/** The node was lost, or does not know the outcome. */
const isToAskAgain = (error: unknown): boolean => {
  const problem = problemOf(error)
  return problem === null || problem._tag === "NoLeader" || problem._tag === "OutcomeUnknown"
}
