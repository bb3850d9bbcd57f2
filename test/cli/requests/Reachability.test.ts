/** Tests when a command probes the nodes, with a transport whose dials succeed, fail or hang. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Layer, Stream } from "effect"
import { TestClock } from "effect/testing"
import { observeDials } from "../../../src/cli/requests/Reachability.ts"
import { NoAnswer } from "../../../src/client/ClientErrors.ts"
import { ClientTransport, type Link } from "../../../src/client/transport/ClientTransport.ts"

const link: Link = { address: "up", send: () => Effect.void, ended: Effect.never }

const dials: Readonly<Record<string, Effect.Effect<Link, NoAnswer>>> = {
  up: Effect.succeed(link),
  down: Effect.fail(new NoAnswer({ address: "down", why: "connection refused" })),
  silent: Effect.never
}

const transport = Layer.succeed(ClientTransport, {
  nodes: Object.keys(dials),
  followsLeader: false,
  connect: (address) => dials[address]!,
  watch: () => Stream.never
})

const observe = Effect.fnUntraced(function*(probe: Effect.Effect<void, string>) {
  const observed = observeDials(transport, probe)
  const { connect } = yield* Effect.provide(ClientTransport, observed.transport)
  return {
    dial: (address: string) => Effect.forkChild(connect(address, () => {}), { startImmediately: true }),
    reached: yield* Effect.forkChild(observed.reached, { startImmediately: true })
  }
})

describe("observeDials", () => {
  it.effect("does not probe the nodes if the first dial succeeds", () =>
    Effect.gen(function*() {
      const { dial, reached } = yield* observe(Effect.fail("probed"))
      yield* dial("up")
      assert.isTrue(Exit.isSuccess(yield* Fiber.await(reached)))
    }))

  it.effect("fails with the probe's error as soon as a dial fails", () =>
    Effect.gen(function*() {
      const { dial, reached } = yield* observe(Effect.fail("probed"))
      yield* dial("down")
      assert.strictEqual(yield* Effect.flip(Fiber.join(reached)), "probed")
    }))

  it.effect("probes the nodes after a dial has taken 500 ms, and not before", () =>
    Effect.gen(function*() {
      const { dial, reached } = yield* observe(Effect.fail("probed"))
      yield* dial("silent")
      yield* TestClock.adjust("499 millis")
      assert.isUndefined(reached.pollUnsafe())
      yield* TestClock.adjust("1 milli")
      assert.strictEqual(yield* Effect.flip(Fiber.join(reached)), "probed")
    }))

  it.effect("does not wait for the probe if a later dial succeeds", () =>
    Effect.gen(function*() {
      const { dial, reached } = yield* observe(Effect.never)
      yield* dial("down")
      yield* TestClock.adjust("1 second")
      assert.isUndefined(reached.pollUnsafe())
      yield* dial("up")
      assert.isTrue(Exit.isSuccess(yield* Fiber.await(reached)))
    }))
})
