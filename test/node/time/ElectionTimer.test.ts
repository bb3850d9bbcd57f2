/** Tests the election delay, which is random after a timeout and staggered after the leader disconnects. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Queue } from "effect"
import { TestClock } from "effect/testing"
import type { Environment } from "../../../src/node/Environment.ts"
import { ClusterHealth } from "../../../src/node/health/ClusterHealth.ts"
import { diagnosis } from "../../../src/node/health/Diagnosis.ts"
import { delayRange, ElectionTimer } from "../../../src/node/time/ElectionTimer.ts"
import type { Event } from "../../../src/raft/Event.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { followerOf } from "../../../src/raft/RaftState.ts"
import { monotonicMillis } from "../../../src/time/Timer.ts"
import { node } from "../../raft/support/build.ts"
import { stub } from "../../support/Stub.ts"
import { surveyOf } from "../health/surveys.ts"

const timings = {
  heartbeatMillis: 60,
  electionMillisMin: 300,
  electionMillisMax: 600,
  lostLeaderMillisMin: 5,
  lostLeaderMillisMax: 45,
  clockStepMillisMax: 300,
  clockTickMillis: 250,
  leaderWaitMillis: 2_000
}

const slotOf = (self: string, linked: ReadonlyArray<string>, more: Parameters<typeof node>[0] = {}) =>
  delayRange(timings, node({ self, linked, log: [1], ...more }), "lost-leader")

describe("The election delay", () => {
  it("the election delay is drawn from the whole range after a timeout", () =>
    assert.deepStrictEqual(delayRange(timings, node({ log: [1] }), "timeout"), [300, 600]))

  it("each connected voter gets its own election time slot after the leader disconnects", () => {
    assert.deepStrictEqual(slotOf("n2", ["n3"]), [5, 10])
    assert.deepStrictEqual(slotOf("n3", ["n2"]), [25, 30])
    assert.deepStrictEqual(slotOf("n1", ["n3"]), [5, 10])
  })

  it("election time slots are far enough apart for an election to finish", () => {
    const five = { voters: 5 }
    const left = ["n1", "n2", "n4", "n5"]
    const slots = left.map((self) => slotOf(self, left.filter((name) => name !== self), five))
    assert.deepStrictEqual(slots, [[5, 7], [15, 17], [25, 27], [35, 37]])
  })

  it("a learner does not take up an election time slot", () => {
    const learner = { voters: 2, learners: 1 }
    assert.deepStrictEqual(slotOf("n2", ["n1", "n3"], learner), [25, 30])
  })

  it("an isolated node uses the first election time slot", () => assert.deepStrictEqual(slotOf("n3", []), [5, 15]))
})

it.effect.each(
  [
    ["is overloaded", 900, [true], "n2", "timeout"],
    ["is no longer overloaded", 300, [true, false], "n2", "timeout"],
    ["has a saturated leader", 900, [false], "n2", "timeout", { isSaturated: true }],
    ["has a merely busy leader", 300, [false], "n2", "timeout", { isBusy: true, lagMillis: 20 }],
    ["has an idle leader with lag", 300, [false], "n2", "timeout", { isBusy: false, lagMillis: 100 }],
    ["is overloaded and has no leader", 300, [true], null, "timeout"],
    ["is overloaded and loses the connection to its leader", 5, [true], "n2", "lost-leader"]
  ] as const
)(
  "a follower that %s campaigns after %i ms",
  ([, millis, overloads, leader, after, n2 = {}]) =>
    Effect.gen(function*() {
      const [clock, inbox, health] = [yield* Clock.Clock, yield* Queue.unbounded<Event>(), new ClusterHealth()]
      const state = { ...node({ log: [1] }), role: followerOf(leader && NodeId.make(leader)) }
      const survey = surveyOf({ nodes: { n1: { leader: NodeId.make("n2") }, n2 } })
      for (const isFound of overloads) health.check(survey, isFound ? [diagnosis(state.self, "overload", "")] : [])
      const env = stub<Environment>({ config: { timings }, now: () => monotonicMillis(clock), random: () => 0 })
      const timer = new ElectionTimer(env, 0, health)
      timer.reset(state, { _tag: "ArmElectionTimer", after, arming: 1 })
      yield* timer.fork(inbox)
      const hasTimedOut = Effect.map(Queue.clear(inbox), (all) => all.some(({ _tag }) => _tag === "ElectionTimedOut"))
      assert.isFalse(yield* Effect.andThen(TestClock.adjust(millis - 1), hasTimedOut))
      assert.isTrue(yield* Effect.andThen(TestClock.adjust(1), hasTimedOut))
    })
)

it.effect.each([
  { isOverloaded: true, delaysCandidacy: false },
  { isOverloaded: false, delaysCandidacy: true }
])("a follower with %j grants votes after the minimum election timeout", (health) =>
  Effect.gen(function*() {
    const [clock, inbox] = [yield* Clock.Clock, yield* Queue.unbounded<Event>()]
    const env = stub<Environment>({ config: { timings }, now: () => monotonicMillis(clock), random: () => 0 })
    const timer = new ElectionTimer(env, 0, health)
    timer.start({ ...node({ log: [1] }), role: followerOf(NodeId.make("n2")) })
    yield* timer.fork(inbox)
    assert.deepStrictEqual(yield* Effect.andThen(TestClock.adjust(299), Queue.clear(inbox)), [])
    const events = yield* Effect.andThen(TestClock.adjust(1), Queue.clear(inbox))
    assert.deepStrictEqual(events, [{ _tag: "LeaderSilent", arming: 0 }])
  }))
