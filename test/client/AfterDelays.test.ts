/** Rules of the client engine that apply only after a long wait, a pause or many repetitions. */
import { assert, it, vi } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { TestClock } from "effect/testing"
import { OutcomeUnknown } from "../../src/api/Problems.ts"
import { NoAnswer } from "../../src/client/ClientErrors.ts"
import { Connector } from "../../src/client/engine/Connector.ts"
import { OverdueCalls } from "../../src/client/engine/OverdueCalls.ts"
import type { Call } from "../../src/client/engine/PendingCall.ts"
import { makeManualEngine, type Sent } from "./ManualEngine.ts"

const tagsOf = (sent: ReadonlyArray<Sent>) => sent.map(({ operation }) => operation._tag)

it("the hedge delay doubles with each hedge, and halves after every five seconds without one", () => {
  const overdue = new OverdueCalls(50)
  for (let count = 0; count < 3; count++) overdue.backOff(0)
  const delays = [4_999, 5_000, 10_000, 60_000].map((now) => overdue.delayFor({ isBlocking: false } as Call, now))
  assert.deepStrictEqual(delays, [800, 400, 200, 100])
})

it("a session whose lease is over when its ID arrives is ended, and the acquire succeeds in a new one", () => {
  const client = makeManualEngine()
  const attempt = client.acquire("a", { ttlMillis: 1_000, waitMillis: null })
  client.take().forEach(client.perform)
  client.pass(900)
  client.deliver()
  const sent = client.take()
  assert.deepStrictEqual(tagsOf(sent), ["EndSession", "OpenSession"])
  sent.forEach(client.perform)
  client.settle()
  assert.strictEqual(attempt.lock?.state, "held")
})

it("a renewal that was held back while the work had stalled is sent at the next heartbeat", () => {
  const client = makeManualEngine()
  const attempt = client.acquire("a", { ttlMillis: 15_000, progressMillis: 6_000 })
  client.settle()
  client.pass(5_000)
  client.wake()
  client.reject(client.take()[0]!, new OutcomeUnknown({}))
  client.pass(1_000)
  client.dispatcher.tick()
  assert.isEmpty(client.take())
  attempt.lock!.beat()
  assert.deepStrictEqual(tagsOf(client.take()), ["RenewSession"])
})

it("a client leaves a node that ends the same wait twice with an unknown outcome", () => {
  const client = makeManualEngine()
  const switchNode = vi.spyOn(client.dispatcher.options, "onNoLeader")
  client.acquire("a")
  client.settle()
  client.acquire("a")
  for (const switches of [0, 1]) {
    client.reject(client.take()[0]!, new OutcomeUnknown({}))
    assert.lengthOf(switchNode.mock.calls, switches)
    client.pass(200)
    client.dispatcher.tick()
  }
})

it.effect("a client that changes nodes repeatedly keeps at most eight old connections that have not drained", () =>
  Effect.gen(function*() {
    const open = new Set<number>()
    let count = 0
    const connector = new Connector(makeManualEngine().dispatcher, {
      nodes: ["node"],
      followsLeader: false,
      watch: () => Stream.never,
      connect: (address) =>
        Effect.as(
          Effect.acquireRelease(Effect.sync(() => (open.add(++count), count)), (id) =>
            Effect.sync(() => open.delete(id))),
          {
            address,
            send: () =>
              Effect.void,
            drained: Effect.never,
            ended: Effect.suspend(() => count === 12 ? Effect.never : Effect.fail(new NoAnswer({ address, why: "" })))
          }
        )
    }, yield* Effect.scope)
    yield* Effect.forkChild(connector.run)
    yield* TestClock.adjust("20 seconds")
    assert.deepStrictEqual([...open], [4, 5, 6, 7, 8, 9, 10, 11, 12])
  }))
