/**
 * The transport harness for the in-memory network, on `TestClock`.
 */
import { assert } from "@effect/vitest"
import { Context, type Duration, Effect, Fiber, Layer, type Scope } from "effect"
import { TestClock } from "effect/testing"
import { NodeId } from "../../src/raft/Membership.ts"
import { MemoryNetwork } from "../../src/transport/MemoryNetwork.ts"
import { ourVersions } from "../../src/transport/ProtocolVersions.ts"
import * as TransportMemory from "../../src/transport/TransportMemory.ts"
import type { Harness, VersionsOf } from "../support/contract/transport/Harness.ts"
import { openNode } from "./Node.ts"

const ids = ["n1", "n2", "n3"].map((id) => NodeId.make(id))
/** All nodes use the same address. The network routes by node ID. */
const [address, nowhere] = [{ host: "memory", port: 1 }, { host: "memory", port: 2 }]
const announced = { nothing: undefined, itself: address, nowhere }

export interface MemoryHarness extends Harness {
  readonly network: MemoryNetwork["Service"]
}

/** Each node offers its own range of protocol versions. */
export const memoryHarnessOf = Effect.fnUntraced(function*(
  versionsOf: VersionsOf
): Effect.fn.Return<MemoryHarness, never, Scope.Scope> {
  const network = Context.get(yield* Layer.build(MemoryNetwork.layer), MemoryNetwork)
  let stores = 0
  return {
    network,
    open: (id, named = ids.filter((other) => other !== id), announces = "nothing") => {
      const peers = new Map(named.map((other) => [other, address]))
      return openNode(id, peers, `store-${++stores}`, announced[announces]).pipe(
        Effect.provide(TransportMemory.layer({ listen: address, versions: versionsOf(id) })),
        Effect.provideService(MemoryNetwork, network)
      )
    },
    address: () => address,
    nowhere,
    partition: network.partition,
    hold: network.hold,
    repair: network.repair,
    pass,
    until
  }
})

export const memoryHarness = memoryHarnessOf(() => ourVersions)

/**
 * Advances the clock after letting runnable fibers settle. `TestClock` waits only for the fibers that it wakes itself,
 * not for those that the test woke.
 */
export const pass = (time: Duration.Input): Effect.Effect<void> => Effect.andThen(settle, TestClock.adjust(time))

const settleYields = 100
const settle = Effect.replicateEffect(Effect.yieldNow, settleYields, { discard: true })

/** Advances the clock until the effect completes, by at most 20 seconds. */
export const until = Effect.fnUntraced(function*<A, E, R>(effect: Effect.Effect<A, E, R>) {
  const fiber = yield* Effect.forkChild(effect)
  for (let turns = 0; turns < settleYields && fiber.pollUnsafe() === undefined; turns++) yield* Effect.yieldNow
  for (let millis = 0; millis < 20_000 && fiber.pollUnsafe() === undefined; millis += 5) yield* TestClock.adjust(5)
  assert.isDefined(fiber.pollUnsafe(), "the effect completes within 20 seconds")
  return yield* Fiber.join(fiber)
})
