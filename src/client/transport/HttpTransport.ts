/**
 * Reaches the nodes over HTTP, for networks in which nothing else gets through. Each operation is a request of its
 * own, and a wait keeps its request open. Any node will do, because it forwards to the leader.
 *
 * If a link is closed, its requests are aborted, and the node withdraws these attempts, but no later ones. So a link
 * that the client leaves is closed only when it is drained.
 */
import { Deferred, Effect, FiberSet, Layer, Queue, Redacted, Schema, Stream } from "effect"
import type { WatchEvent } from "../../api/Events.ts"
import { isNotAllowed, type NotAllowed } from "../../api/LaterProblems.ts"
import type { Group, Operation } from "../../api/rpc/Conversation.ts"
import { CurrentHostNames } from "../../net/HostNames.ts"
import { NodeVersion } from "../../older/client/NodeVersion.ts"
import { NoAnswer, type NoNodeAnswers, unreachableError } from "../ClientErrors.ts"
import { WatchCursor } from "../WatchCursor.ts"
import { ClientTransport, type Link } from "./ClientTransport.ts"
import { describeHttpError } from "./HttpErrors.ts"
import type { HttpNode } from "./HttpNode.ts"
import { isPermanentRejection, makeApiClient, type NodeClient, outcomeOf, problemOf } from "./HttpOperations.ts"

/** If a node has not answered within this time, the client gives it up. The look-up of its name does not count. */
const answerMillisMax = 3_000

export const layer = (nodes: ReadonlyArray<HttpNode>): Layer.Layer<ClientTransport> => {
  const byUrl = new Map(nodes.map((node) => [node.url, node]))
  return Layer.succeed(ClientTransport, {
    nodes: [...byUrl.keys()],
    followsLeader: false,
    connect: (url, hear) => connect(byUrl.get(url)!, hear),
    watch: (prefix) => watch(nodes, prefix)
  })
}

type Hear = Parameters<ClientTransport["Service"]["connect"]>[1]

const connect = Effect.fnUntraced(function*(node: HttpNode, hear: Hear) {
  const address = node.url
  const client = yield* answering(node)
  let isLeft = false
  const ended = Deferred.makeUnsafe<never, NoAnswer>()
  const requests = yield* FiberSet.make()
  const fork = yield* FiberSet.runtime(requests)()
  const latest = new Map<string, number>()
  const ask = (group: Group, operation: Operation) => {
    const { id } = operation
    const claim = claimOf(group, operation)
    if (claim !== null) latest.set(claim, id)
    // The same acquire was sent again since. This request fails only because Node's fetch has run out of time.
    const isReplaced = () => claim !== null && latest.get(claim) !== id
    return outcomeOf(client, group, operation, () => !isLeft && !isReplaced()).pipe(
      Effect.match({
        onSuccess: (outcome) => {
          if (outcome !== null) hear([outcome])
        },
        onFailure: (error) => {
          const problem = problemOf(error)
          if (problem !== null) hear([{ _tag: "Failed", id, problem }])
          else if (!isReplaced()) Deferred.doneUnsafe(ended, Effect.fail(lost(address)))
        }
      }),
      Effect.andThen(Effect.sync(() => {
        if (claim !== null && !isReplaced()) latest.delete(claim)
      }))
    )
  }
  return {
    address,
    send: (groups) =>
      Effect.sync(() => {
        for (const group of groups) for (const operation of group.operations) fork(ask(group, operation))
      }),
    ended: Deferred.await(ended),
    // Another link repeats the waits that are still pending.
    drained: Effect.suspend(() => {
      isLeft = true
      return FiberSet.awaitEmpty(requests)
    })
  } satisfies Link
})

/** The claim that an acquire belongs to. For each claim only the latest attempt counts. */
const claimOf = ({ session }: Group, operation: Operation): string | null =>
  session === undefined || operation._tag !== "Acquire"
    ? null
    : JSON.stringify([Redacted.value(session), operation.owner, operation.lock])

const silenceOf = (address: string, error: unknown) =>
  new NoAnswer({ address, why: describeHttpError(error), ...(isNotAllowed(error) ? { refusal: error } : {}) })

const lost = (address: string) => new NoAnswer({ address, why: "ended the connection" })

/** The node at this URL, if it answers in time as one. */
const answering = Effect.fnUntraced(function*(node: HttpNode): Effect.fn.Return<NodeClient, NoAnswer> {
  const { headers, url: address } = node
  const client = yield* Effect.mapError(
    makeApiClient(address, headers),
    ({ message: why }) => new NoAnswer({ address, why })
  )
  const version = new NodeVersion()
  const answered = version.note(client.cluster.status()).pipe(
    // A node has refused this, and would refuse the next request for the same reason.
    Effect.catchIf(isNotAllowed, () => Effect.void),
    Effect.mapError((error) => silenceOf(address, error))
  )
  yield* Effect.raceFirst(answered, late(address))
  return { client, version }
})

/** `fetch` looks the name up by itself, and does not say when it has it. So another look-up beside it tells. */
const late = Effect.fnUntraced(function*(address: string): Effect.fn.Return<never, NoAnswer> {
  yield* (yield* CurrentHostNames).answered(new URL(address).hostname.replace(/^\[|\]$/g, ""))
  yield* Effect.sleep(answerMillisMax)
  return yield* new NoAnswer({ address, why: `no answer within ${answerMillisMax / 1000} s` })
})

const watch = (nodes: ReadonlyArray<HttpNode>, prefix: string) =>
  Stream.callback<WatchEvent, NoNodeAnswers | NotAllowed>((queue) => tellEvents(nodes, prefix, queue), {
    bufferSize: 256
  })

/** Reads events from one node after the other, each time after the last event. Fails if none answers at the start. */
const tellEvents = Effect.fnUntraced(function*(
  nodes: ReadonlyArray<HttpNode>,
  prefix: string,
  queue: Queue.Enqueue<WatchEvent>
): Effect.fn.Return<never, NoNodeAnswers | NotAllowed> {
  const heard = new WatchCursor()
  let hasBegun = false
  while (true) {
    const silent: Array<NoAnswer> = []
    for (const node of nodes) {
      const tell = (event: WatchEvent) => Effect.asVoid(Queue.offerAll(queue, heard.hear(event)))
      const listen = Effect.gen(function*() {
        const failure = yield* listenTo(yield* answering(node), prefix, heard.after, tell)
        if (isPermanentRejection(failure)) return yield* silenceOf(node.url, failure)
        heard.ended()
        hasBegun = true
        if (Schema.isSchemaError(failure) && heard.after !== undefined) {
          yield* Queue.offer(queue, heard.passOver(heard.after))
        }
      })
      yield* Effect.catchTag(listen, "NoAnswer", (error) => Effect.sync(() => silent.push(error)))
    }
    if (!hasBegun || silent.some(({ refusal }) => refusal !== undefined)) return yield* unreachableError(silent)
    yield* Effect.sleep(pauseMillis)
  }
})

/** Reads until the stream ends, and returns why it did. A paused node may send neither an end nor anything else. */
const listenTo = (
  { client, version }: NodeClient,
  prefix: string,
  after: string | undefined,
  tell: (event: WatchEvent) => Effect.Effect<void>
): Effect.Effect<unknown> => {
  const headers = after === undefined ? {} : { "last-event-id": after }
  const events = version.either(
    client.events.watch({ query: { prefix, words: "2" }, headers }),
    client.events.watch({ query: { prefix }, headers })
  )
  return Stream.unwrap(events).pipe(
    Stream.timeout(silenceMillisMax),
    Stream.runForEach((event) => tell(event as WatchEvent)),
    Effect.match({ onSuccess: () => null, onFailure: (error: unknown) => error })
  )
}

/** Twice the longest time for which a node sends its watchers nothing. */
const silenceMillisMax = 30_000

const pauseMillis = 500
