/**
 * Tests when a node confirms its access table with the leader, and how requests share the queries.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { makeAccessConfirmation, waitingMax } from "../../../src/server/access/AccessConfirmation.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"

/** The leader responds to successive queries after the given times. */
const setUp = Effect.fnUntraced(function*(currentSince: number | null, ...delays: Array<number>) {
  const node = yield* Effect.provide(RaftNode, MemoryNode.layer)
  const freshness = { ...node.freshness, currentSince, followingSince: currentSince }
  const syncAccess = Effect.suspend(() => Effect.delay(node.syncAccess, delays.shift() ?? assert.fail("extra query")))
  const { confirm, isConfirmed } = yield* Effect.provideService(makeAccessConfirmation, RaftNode, {
    ...node,
    freshness,
    syncAccess
  })
  const results: Array<string> = []
  const request = (name: string, keepsLease = false) =>
    confirm((result) => results.push(typeof result === "string" ? name : result._tag), keepsLease)
  return { freshness, isConfirmed, request, results }
})

describe("AccessConfirmation", () => {
  it.effect("a current node needs one confirmation, and another after each interruption", () =>
    Effect.gen(function*() {
      const { freshness, isConfirmed, request } = yield* setUp(0, 10)
      assert.isFalse(isConfirmed())
      request("a")
      yield* TestClock.adjust(60_000)
      assert.isTrue(isConfirmed())
      freshness.currentSince = 60_000
      assert.isFalse(isConfirmed())
    }))

  it.effect("on a node that is not current, a confirmation lasts half a second from its query", () =>
    Effect.gen(function*() {
      const { isConfirmed, request } = yield* setUp(null, 300)
      request("a")
      yield* TestClock.adjust(499)
      assert.isTrue(isConfirmed())
      yield* TestClock.adjust(1)
      assert.isFalse(isConfirmed())
    }))

  it.effect("a late response confirms only the requests that shared its query", () =>
    Effect.gen(function*() {
      const { isConfirmed, request, results } = yield* setUp(0, 2_000, 2_000)
      request("a")
      yield* TestClock.adjust(99)
      request("b")
      yield* TestClock.adjust(1)
      request("c")
      yield* TestClock.adjust(1_900)
      assert.deepStrictEqual(results, ["a", "b"])
      yield* TestClock.adjust(100)
      assert.deepStrictEqual([results, isConfirmed()], [["a", "b", "c"], false])
    }))

  it.effect("a prompt response releases all requests once and in order, even if it overtakes another", () =>
    Effect.gen(function*() {
      const { isConfirmed, request, results } = yield* setUp(0, 5_000, 150, 5_000)
      for (const name of ["a", "b", "c"]) {
        request(name)
        yield* TestClock.adjust(100)
      }
      assert.deepStrictEqual([results, isConfirmed()], [["a", "b", "c"], true])
      yield* TestClock.adjust(10_000)
      assert.deepStrictEqual([results, isConfirmed()], [["a", "b", "c"], true])
    }))

  it.effect.each([[499, true], [500, false]] as const)(
    "a response after %d ms confirms a current node: %s, but never while another request waits",
    ([millis, confirms]) =>
      Effect.gen(function*() {
        const { isConfirmed, request } = yield* setUp(0, millis, 10)
        request("a")
        yield* TestClock.adjust(millis)
        assert.strictEqual(isConfirmed(), confirms)
        request("b")
        assert.isFalse(isConfirmed())
      })
  )

  it.effect("a request beyond the limit is rejected at once, unless it is a renewal", () =>
    Effect.gen(function*() {
      const { request, results } = yield* setUp(null, 10)
      for (let count = 0; count <= waitingMax; count++) request("a")
      request("renewal", true)
      assert.deepStrictEqual(results, ["Overloaded"])
    }))
})
