/**
 * Two processes on copies of one data directory: the one that is connected stays, the other one is refused and told
 * why, and whoever comes back from a crash does not count as a second one.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Hello } from "../../../src/node/Transport.ts"
import { pass, until } from "./MemoryGround.ts"
import { listenTo, speakTo } from "./Puppet.ts"
import { endOfLink, expectUndisturbed, link, n1, n2, type Stage, stage, tags } from "./Stage.ts"

/** A process with the name and the store of the puppet connects, for as long as it is refused. */
const insist = Effect.fnUntraced(function*({ medium }: Stage, times: number, says: Partial<Hello> = copy) {
  const refusals: Array<string> = []
  for (let n = 0; n < times; n++) {
    const outcome = yield* until(Effect.flip(speakTo(medium, n2, n1, says)))
    if (outcome._tag === "HandshakeRejected") refusals.push(`${outcome.refusal.reason}: ${outcome.refusal.message}`)
  }
  return refusals
})

const copy = { raft: "copy:1", processId: "copy" }

describe("a copy of a node that is connected", () => {
  it.effect("is refused for as long as the other one lives, with one warning that names both addresses", () =>
    Effect.gen(function*() {
      const stages = yield* stage
      const { heard, spoken } = yield* link(stages)
      for (const connection of [heard, spoken]) yield* Effect.forkScoped(connection.keepAlive())
      const refusals = yield* insist(stages, 20)
      assert.lengthOf(refusals, 20)
      assert.include(
        refusals[0],
        "name-in-use: the name n2 is in use: two processes run on copies of one data directory"
      )
      assert.include(refusals[0], "this one at copy:1 (seen at n2)")
      assert.deepStrictEqual(yield* tags(stages.node), [])
      assert.deepStrictEqual(stages.logs.warnings(), ["Rejected a node: name-in-use"])
      yield* expectUndisturbed(stages)
    }))

  it.effect("takes its place when that one has ended, at once", () =>
    Effect.gen(function*() {
      const stages = yield* stage
      const { heard, spoken } = yield* link(stages)
      for (const connection of [heard, spoken]) yield* Effect.forkScoped(connection.keepAlive())
      assert.lengthOf(yield* insist(stages, 1), 1)
      spoken.close("closed")
      yield* pass(0)
      assert.deepStrictEqual(yield* tags(stages.node), ["Disconnected"])
      const next = yield* Effect.forkScoped(speakTo(stages.medium, n2, n1, copy))
      yield* pass(0)
      assert.strictEqual(next.pollUnsafe()?._tag, "Success")
    }))
})

/** A cloned machine has the same settings, and announces the same address, where only one of the two can answer. */
const [reached, hidden] = [{ processId: "reached" }, { processId: "hidden" }]

describe("two copies that start together", () => {
  /** Only the one that is reached gets a link, and the other one is refused from then on. */
  const expectLinkWithReached = Effect.fnUntraced(function*(stages: Stage) {
    assert.lengthOf(yield* insist(stages, 2, hidden), 2)
    assert.deepStrictEqual(yield* tags(stages.node), [])
    const spoken = yield* Effect.forkScoped(speakTo(stages.medium, n2, n1, reached))
    yield* pass(0)
    assert.strictEqual(spoken.pollUnsafe()?._tag, "Success")
    assert.deepStrictEqual(yield* tags(stages.node), ["Connected"])
    yield* expectUndisturbed(stages)
  })

  const answerAs = Effect.fnUntraced(function*({ dialed }: Stage, says: Partial<Hello>) {
    const heard = yield* until(Effect.retry(Effect.tap(dialed, (one) => listenTo(n2, one, says)), { times: 2 }))
    yield* Effect.forkScoped(heard.keepAlive())
    return heard
  })

  it.effect("make no link of two processes, if the node has reached one before the other connects", () =>
    Effect.gen(function*() {
      const stages = yield* stage
      yield* answerAs(stages, reached)
      yield* expectLinkWithReached(stages)
    }))

  it.effect("make no link of two processes, if one connects before the node reaches the other", () =>
    Effect.gen(function*() {
      const stages = yield* stage
      const spoken = yield* until(speakTo(stages.medium, n2, n1, hidden))
      yield* Effect.forkScoped(spoken.keepAlive())
      yield* answerAs(stages, reached)
      assert.strictEqual(yield* endOfLink(spoken), "closed")
      yield* expectLinkWithReached(stages)
    }))

  it.effect("make no link of two processes, if one is silent for a while", () =>
    Effect.gen(function*() {
      const stages = yield* stage
      const heard = yield* until(
        Effect.retry(Effect.tap(stages.dialed, (one) => listenTo(n2, one, reached)), { times: 2 })
      )
      yield* until(speakTo(stages.medium, n2, n1, hidden))
      assert.strictEqual(yield* endOfLink(heard), "closed")
      assert.deepStrictEqual(yield* tags(stages.node), [])
      yield* expectUndisturbed(stages)
    }))
})

describe("a node that comes back while its old connection still seems to stand", () => {
  it.effect("takes the place of that one within 600 ms", () =>
    Effect.gen(function*() {
      const stages = yield* stage
      const old = yield* link(stages)
      const back = yield* Effect.forkScoped(speakTo(stages.medium, n2, n1))
      yield* pass("599 millis")
      assert.isUndefined(back.pollUnsafe())
      yield* pass("1 millis")
      assert.strictEqual(back.pollUnsafe()?._tag, "Success")
      assert.strictEqual(yield* endOfLink(old.spoken), "closed")
      assert.deepStrictEqual(yield* tags(stages.node), ["Disconnected"])
      assert.deepStrictEqual(stages.logs.warnings(), [])
    }))
})
