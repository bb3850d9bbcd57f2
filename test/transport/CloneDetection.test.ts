/**
 * Two processes on copies of one data directory. The connected process keeps its link, and the other is rejected with
 * an explanation. A node that restarts after a crash is not mistaken for a clone.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Hello } from "../../src/transport/Transport.ts"
import { acceptAsPeer, connectTo } from "./FakePeer.ts"
import { endOfLink, expectUndisturbed, type Fixture, link, makeFixture, n1, n2, tags } from "./Fixture.ts"
import { pass, until } from "./MemoryHarness.ts"
import { timeouts } from "./Node.ts"

/** Connects repeatedly with the fake peer's node ID and store ID, and returns the rejections. */
const connectRepeatedly = Effect.fnUntraced(
  function*({ medium }: Fixture, times: number, overrides: Partial<Hello> = clone) {
    const refusals: Array<string> = []
    for (let n = 0; n < times; n++) {
      const outcome = yield* until(Effect.flip(connectTo(medium, n2, n1, overrides)))
      if (outcome._tag === "HandshakeRejected") refusals.push(`${outcome.refusal.reason}: ${outcome.refusal.message}`)
    }
    return refusals
  }
)

const clone = { raft: "copy:1", processId: "copy" }

describe("a clone of a connected node", () => {
  it.effect("a clone is rejected while the original node is alive, and the rejection is logged once", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const { inbound, outbound } = yield* link(fixture)
      for (const connection of [inbound, outbound]) yield* Effect.forkScoped(connection.keepAlive(timeouts.idleMillis))
      const refusals = yield* connectRepeatedly(fixture, 20)
      assert.lengthOf(refusals, 20)
      assert.include(
        refusals[0],
        "name-in-use: the name n2 is in use: two processes run on copies of one data directory"
      )
      assert.include(refusals[0], "this one at copy:1 (seen at n2)")
      assert.deepStrictEqual(yield* tags(fixture.node), [])
      assert.deepStrictEqual(fixture.logs.warnings(), ["Rejected a node: name-in-use"])
      yield* expectUndisturbed(fixture)
    }))

  it.effect("a clone is admitted immediately after the original disconnects", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const { inbound, outbound } = yield* link(fixture)
      for (const connection of [inbound, outbound]) yield* Effect.forkScoped(connection.keepAlive(timeouts.idleMillis))
      assert.lengthOf(yield* connectRepeatedly(fixture, 1), 1)
      outbound.close("closed")
      yield* pass(0)
      assert.deepStrictEqual(yield* tags(fixture.node), ["Disconnected"])
      const next = yield* Effect.forkScoped(connectTo(fixture.medium, n2, n1, clone))
      yield* pass(0)
      assert.strictEqual(next.pollUnsafe()?._tag, "Success")
    }))
})

/** A cloned machine has the same settings and announces the same address, at which only one of the two is reachable. */
const [reached, hidden] = [{ processId: "reached" }, { processId: "hidden" }]

describe("two clones that start together", () => {
  /** Asserts that the unreachable clone is rejected, and that the reachable one gets the link. */
  const expectLinkWithReached = Effect.fnUntraced(function*(fixture: Fixture) {
    assert.lengthOf(yield* connectRepeatedly(fixture, 2, hidden), 2)
    assert.deepStrictEqual(yield* tags(fixture.node), [])
    const outbound = yield* Effect.forkScoped(connectTo(fixture.medium, n2, n1, reached))
    yield* pass(0)
    assert.strictEqual(outbound.pollUnsafe()?._tag, "Success")
    assert.deepStrictEqual(yield* tags(fixture.node), ["Connected"])
    yield* expectUndisturbed(fixture)
  })

  const acceptAs = Effect.fnUntraced(function*({ dialed }: Fixture, overrides: Partial<Hello>) {
    const inbound = yield* until(
      Effect.retry(Effect.tap(dialed, (one) => acceptAsPeer(n2, one, overrides)), { times: 2 })
    )
    yield* Effect.forkScoped(inbound.keepAlive(timeouts.idleMillis))
    return inbound
  })

  it.effect("a link never mixes two clones if the node dials one before the other connects", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      yield* acceptAs(fixture, reached)
      yield* expectLinkWithReached(fixture)
    }))

  it.effect("a link never mixes two clones if one connects before the node dials the other", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const outbound = yield* until(connectTo(fixture.medium, n2, n1, hidden))
      yield* Effect.forkScoped(outbound.keepAlive(timeouts.idleMillis))
      yield* acceptAs(fixture, reached)
      assert.strictEqual(yield* endOfLink(outbound), "closed")
      yield* expectLinkWithReached(fixture)
    }))

  it.effect("a link never mixes two clones if one of them is temporarily idle", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const inbound = yield* until(
        Effect.retry(Effect.tap(fixture.dialed, (one) => acceptAsPeer(n2, one, reached)), { times: 2 })
      )
      yield* until(connectTo(fixture.medium, n2, n1, hidden))
      assert.strictEqual(yield* endOfLink(inbound), "closed")
      assert.deepStrictEqual(yield* tags(fixture.node), [])
      yield* expectUndisturbed(fixture)
    }))
})

describe("a restarted node whose old connection is still open", () => {
  it.effect("a restarted node's new connection replaces its old one after 600 ms", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const old = yield* link(fixture)
      const back = yield* Effect.forkScoped(connectTo(fixture.medium, n2, n1))
      yield* pass("599 millis")
      assert.isUndefined(back.pollUnsafe())
      yield* pass("1 millis")
      assert.strictEqual(back.pollUnsafe()?._tag, "Success")
      assert.strictEqual(yield* endOfLink(old.outbound), "closed")
      assert.deepStrictEqual(yield* tags(fixture.node), ["Disconnected"])
      assert.deepStrictEqual(fixture.logs.warnings(), [])
    }))
})
