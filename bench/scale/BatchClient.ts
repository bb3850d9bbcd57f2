/**
 * A low-level RPC client that emulates many clients: any number of sessions on one connection, with batches of any
 * size. It performs no retries or renewals.
 */
import { Context, Deferred, Effect, Layer, Option, Schedule } from "effect"
import { parseAddress } from "../../src/api/Address.ts"
import type { Group, Outcome } from "../../src/api/rpc/StreamProtocol.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import * as RpcTransport from "../../src/client/transport/RpcTransport.ts"

type Answer = Exclude<Outcome, { readonly _tag: "Leader" }>

/** Builds the operations of a batch. The builder must call `id` once per operation, in order. */
type Build = (id: () => number) => ReadonlyArray<Group>

export interface BatchClient {
  /** Sends a batch and waits for all outcomes. Dies if an operation is rejected. */
  readonly ask: (build: Build) => Effect.Effect<ReadonlyArray<Answer>>
  /** Sends a batch without waiting. Each outcome is passed to the callback with its position in the batch. */
  readonly send: (build: Build, onOutcome: (answer: Answer, at: number) => void) => Effect.Effect<void>
}

/** Connects a batch client to a node. The connection is closed when the scope closes. */
export const make = Effect.fnUntraced(function*(address: string) {
  const to = Option.getOrThrow(parseAddress(address))
  const transport = Context.get(yield* Layer.build(RpcTransport.layer([to])), ClientTransport)
  const waiting = new Map<number, (answer: Answer) => void>()
  let failure: unknown = null
  const onOutcome = (outcomes: ReadonlyArray<Outcome>): void => {
    for (const outcome of outcomes) {
      if (outcome._tag === "Leader" || outcome._tag === "RenewNow") continue
      const handler = waiting.get(outcome.id)
      waiting.delete(outcome.id)
      try {
        handler?.(outcome)
      } catch (error) {
        // The next send throws this error. Throwing here would only close the connection.
        failure ??= error
      }
    }
  }
  // A node that accepts thousands of connections at once may be slow to respond.
  const link = yield* transport.connect(address, onOutcome).pipe(
    Effect.retry({ times: connectTries, schedule: Schedule.spaced("1 second") }),
    Effect.mapError(({ why }) => new Error(`${address} does not respond: ${why}`)),
    Effect.orDie
  )
  let last = 0
  const send: BatchClient["send"] = (build, onOutcome) =>
    Effect.suspend(() => {
      if (failure !== null) return Effect.die(failure)
      const first = last + 1
      const groups = build(() => ++last)
      for (let id = first; id <= last; id++) waiting.set(id, (answer) => onOutcome(answer, id - first))
      return Effect.orDie(link.send(groups))
    })
  const ask: BatchClient["ask"] = Effect.fnUntraced(function*(build) {
    const done = Deferred.makeUnsafe<ReadonlyArray<Answer>>()
    const answers: Array<Answer> = []
    const before = last
    let left = 0
    const counted: Build = (id) => {
      const groups = build(id)
      left = last - before
      return groups
    }
    yield* send(counted, (answer, at) => {
      answers[at] = answer
      left -= 1
      if (answer._tag === "Failed") Deferred.doneUnsafe(done, refused(answer))
      else if (left === 0) Deferred.doneUnsafe(done, Effect.succeed(answers))
    })
    return yield* Deferred.await(done)
  })
  const ping = send((id) => [{ operations: [{ _tag: "Ping", id: id() }] }], () => {})
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(pingMillis), ping)))
  return { ask, send } satisfies BatchClient as BatchClient
})

const refused = ({ problem }: Extract<Answer, { readonly _tag: "Failed" }>) =>
  Effect.die(new Error(`rejected: ${JSON.stringify(problem)}`))

const connectTries = 10

/** The keep-alive interval. A node closes connections that are idle for 30 seconds. */
const pingMillis = 10_000
