/**
 * The open client streams of one port. The set delivers revocation notices, and batches responses: those of one
 * iteration of the node's main loop reach a client in one write.
 */
import { Clock, Effect, FiberSet, type Scope } from "effect"
import { CurrentClientMemory } from "../../net/ClientMemory.ts"
import { Tracing } from "../../node/tracing/Tracing.ts"
import { monotonicMillis } from "../../time/Timer.ts"
import type { Caller } from "../access/Caller.ts"
import { CurrentClientRegistry } from "../clients/ClientRegistry.ts"
import * as BudgetedLocks from "../locks/BudgetedLocks.ts"
import { Locks } from "../locks/Locks.ts"
import { aroundPerform } from "../ServerSpans.ts"
import { ClientStream, type Encoding, type StreamObserver } from "./ClientStream.ts"

interface Connection<Item> {
  readonly caller: Caller
  readonly encoding: Encoding<Item>
  readonly observer?: StreamObserver
  readonly send: (items: ReadonlyArray<Item>) => void
  /** Called when the node shuts down. `send` is not called afterward. */
  readonly ended: () => void
}

export interface StreamSet<Item> {
  /** Opens a stream, which sends its items until the scope closes or the node shuts down. */
  readonly add: (connection: Connection<Item>) => Effect.Effect<ClientStream<Item>, never, Scope.Scope>
  /** Sends the buffered items now, instead of at the end of the main loop's iteration or in the next microtask. */
  readonly flush: () => void
  /** Flushes and ends all streams. */
  readonly end: Effect.Effect<void>
}

export const make = Effect.fnUntraced(function*<Item>(transport: "stream" | "rpc", waitMillisMax: number) {
  const clients = yield* CurrentClientRegistry
  // A stream admits a `get` itself, before the read waits in the stream's queue.
  const locks = traced({ ...yield* BudgetedLocks.make, get: (yield* Locks).get }, yield* Tracing)
  const budgetRead = BudgetedLocks.budgetReadOf(yield* CurrentClientMemory)
  const clock = yield* Clock.Clock
  const now = () => monotonicMillis(clock)
  const fork = yield* FiberSet.makeRuntime()
  const streams = new Map<ClientStream<Item>, Connection<Item>>()
  const pending: Array<ClientStream<Item>> = []
  let hasEnded = false
  const flush = () => {
    if (pending.length === 0) return
    for (const stream of pending.splice(0)) {
      const items = stream.takeItems()
      streams.get(stream)?.send(items)
    }
  }
  yield* subscription(() => locks.onSettled(flush))
  yield* subscription(() => locks.onNotice((session) => streams.forEach((_, stream) => stream.notify(session))))

  const open = (connection: Connection<Item>) => {
    const { caller, encoding, observer } = connection
    const onItems = () => {
      // An application's tests may have replaced `queueMicrotask` with a fake.
      if (pending.push(stream) === 1) void Promise.resolve().then(flush)
    }
    const registration = clients?.add(transport, connection)
    const options = { encoding, registration, observer, caller, locks, budgetRead, now, waitMillisMax, fork, onItems }
    const stream: ClientStream<Item> = new ClientStream(options)
    if (hasEnded) connection.ended()
    else streams.set(stream, connection)
    return stream
  }
  const close = (stream: ClientStream<Item>) => {
    streams.delete(stream)
    stream.close()
  }
  return {
    add: (connection) =>
      Effect.acquireRelease(Effect.sync(() => open(connection)), (stream) => Effect.sync(() => close(stream))),
    flush,
    end: Effect.sync(() => {
      hasEnded = true
      flush()
      for (const { ended } of streams.values()) ended()
      streams.clear()
    })
  } satisfies StreamSet<Item>
})

const subscription = (subscribe: () => () => void) => Effect.acquireRelease(Effect.sync(subscribe), Effect.sync)

const traced = (locks: Locks["Service"], tracing: Tracing | null): Locks["Service"] =>
  tracing === null ? locks : { ...locks, perform: aroundPerform(tracing, locks.perform) }
