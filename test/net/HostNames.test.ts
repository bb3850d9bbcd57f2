/**
 * Host name resolution, with a resolver that the test controls. A slow or failed DNS server delays the lookup and
 * affects nothing else.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { CurrentHostNames, HostNames } from "../../src/net/HostNames.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import * as TransportTcp from "../../src/transport/TransportTcp.ts"
import { listenPaused } from "../support/Listener.ts"
import { untilTrue } from "../support/Until.ts"
import { makeLogs } from "../transport/Logs.ts"
import { openNode } from "../transport/Node.ts"
import { host } from "../transport/TcpHarness.ts"

/** `respond` completes the oldest pending lookup. */
const makeNames = () => {
  const pending: Array<(error: Error | null, addresses: ReadonlyArray<string>) => void> = []
  const respond = (...addresses: ReadonlyArray<string>) =>
    pending.shift()!(addresses.length === 0 ? new Error("unknown") : null, addresses)
  return { pending, respond, names: new HostNames((_, respond) => pending.push(respond)) }
}

const found = (names: HostNames) =>
  Effect.forkChild(Effect.orElseSucceed(names.find("a.test"), () => "nothing"), { startImmediately: true })

describe("HostNames.find", () => {
  it.effect("HostNames.find times out after 15 seconds, and concurrent callers share one lookup", () =>
    Effect.gen(function*() {
      const { pending, names, respond } = makeNames()
      const first = yield* found(names)
      yield* TestClock.adjust("14 seconds")
      const second = yield* found(names)
      assert.isUndefined(first.pollUnsafe())
      yield* TestClock.adjust("1 second")
      assert.strictEqual(yield* Fiber.join(first), "nothing")
      assert.lengthOf(pending, 1)
      respond("10.0.0.1", "10.0.0.2")
      assert.deepStrictEqual(yield* Fiber.join(second), ["10.0.0.1", "10.0.0.2"])
    }))

  it.effect("HostNames.find returns the cached addresses while lookups are slow or fail", () =>
    Effect.gen(function*() {
      const { names, respond } = makeNames()
      const first = yield* found(names)
      respond("10.0.0.1")
      assert.deepStrictEqual(yield* Fiber.join(first), ["10.0.0.1"])
      const late = yield* found(names)
      yield* TestClock.adjust("499 millis")
      assert.isUndefined(late.pollUnsafe())
      yield* TestClock.adjust("1 millis")
      assert.deepStrictEqual(yield* Fiber.join(late), ["10.0.0.1"])
      respond()
      const failed = yield* found(names)
      respond()
      assert.deepStrictEqual(yield* Fiber.join(failed), ["10.0.0.1"])
      const moved = yield* found(names)
      respond("10.0.0.9")
      assert.deepStrictEqual(yield* Fiber.join(moved), ["10.0.0.9"])
    }))

  it.effect("HostNames.find returns an IP address without a lookup", () =>
    Effect.gen(function*() {
      const { pending, names } = makeNames()
      assert.deepStrictEqual([yield* names.find("10.0.0.1"), yield* names.find("::1")], [["10.0.0.1"], ["::1"]])
      assert.lengthOf(pending, 0)
    }))
})

describe("Dialing by host name", () => {
  it.effect("a slow DNS lookup does not count toward the timeout for connecting to a peer", () =>
    Effect.gen(function*() {
      const { pending, names, respond } = makeNames()
      const logs = makeLogs()
      const { acceptedConnections, port } = yield* listenPaused()
      const peers = new Map([[NodeId.make("n2"), { host: "a.test", port }]])
      yield* openNode(NodeId.make("n1"), peers, "store").pipe(
        Effect.provide(TransportTcp.layer({ listen: { host, port: 0 } })),
        Effect.provideService(CurrentHostNames, names),
        logs.keep
      )
      yield* untilTrue(() => pending.length > 0)
      yield* TestClock.adjust("14 seconds")
      respond(host)
      yield* untilTrue(() => acceptedConnections() > 0)
      assert.deepStrictEqual(logs.lines, [])
    }))
})
