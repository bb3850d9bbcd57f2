/** When a stopping node waits for its clients, and for how long. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { makeTraffic, Traffic } from "../../../src/server/metrics/TrafficCounters.ts"
import { ClientDrain, layerClientDrain, remainingConnectionsMax } from "../../../src/server/streams/ClientDrain.ts"
import { stub } from "../../support/Stub.ts"

/** Starts the drain of a leader that has one connection too many. */
const start = Effect.fnUntraced(function*(millisMax: number, change: object = {}) {
  const connections = { streamConnections: remainingConnectionsMax, rpcConnections: 1 }
  const node = { ...makeTraffic(), ...connections, role: "Leader", canTransfer: true, staleness: null, ...change }
  const handOver = Effect.sync(() => node.role = node.canTransfer ? "Follower" : "Leader")
  const layer = Layer.provide(layerClientDrain(millisMax), [
    Layer.succeed(RaftNode, stub({ status: Effect.succeed(node), freshness: node, handOver })),
    Layer.succeed(Traffic, node)
  ])
  const { isActive, run } = yield* Effect.provide(ClientDrain, layer)
  const fiber = yield* Effect.forkChild(Effect.provide(run, Logger.layer([])), { startImmediately: true })
  const hasEndedAfter = (millis: number) => Effect.map(TestClock.adjust(millis), () => fiber.pollUnsafe() !== undefined)
  return { node, isActive, hasEndedAfter }
})

it.effect("a drain whose clients stay ends at its timeout", () =>
  Effect.gen(function*() {
    const { hasEndedAfter, isActive } = yield* start(5_000)
    expect([yield* hasEndedAfter(4_999), isActive(), yield* hasEndedAfter(1)]).toEqual([false, true, true])
  }))

it.effect.each([{ rpcConnections: 0 }, { role: "Leader", canTransfer: false }, { staleness: "leaderless" }])(
  "a drain ends early after the change %j",
  (change) =>
    Effect.gen(function*() {
      const { hasEndedAfter, node } = yield* start(5_000)
      expect(yield* hasEndedAfter(1_000)).toBe(false)
      Object.assign(node, change)
      expect(yield* hasEndedAfter(300)).toBe(true)
    })
)

it.effect("a drain continues after a failed transfer, an election and a lag", () =>
  Effect.gen(function*() {
    const { hasEndedAfter, node } = yield* start(5_000, { canTransfer: false })
    for (const change of [{ canTransfer: true }, { role: "Leader" }, { staleness: "behind" }]) {
      Object.assign(node, change)
      expect([yield* hasEndedAfter(1_000), node.role]).toEqual([false, "Follower"])
    }
  }))

it.effect("a node with few clients, or with a timeout of 0, does not drain", () =>
  Effect.gen(function*() {
    for (const { hasEndedAfter, isActive } of [yield* start(5_000, { rpcConnections: 0 }), yield* start(0)]) {
      expect([yield* hasEndedAfter(0), isActive()]).toEqual([true, false])
    }
  }))
