/** Tests the election delay, which is random after a timeout and staggered after the leader disconnects. */
import { assert, describe, it } from "@effect/vitest"
import { delayRange } from "../../../src/node/time/ElectionTimer.ts"
import { node } from "../../raft/support/build.ts"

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
