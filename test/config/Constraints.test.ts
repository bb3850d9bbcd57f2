/**
 * Tests each constraint between settings at its boundary, with the last valid pair and the first invalid one.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { variableName } from "../../src/config/Setting.ts"
import { errorsOf, loadNode1 } from "./reading.ts"

type Values = Readonly<Record<string, number>>

const variables = (values: Values) =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [variableName(key), String(value)]))

const pairs: ReadonlyArray<{ readonly right: Values; readonly wrong: Values; readonly words: string }> = [
  {
    right: { heartbeatMillis: 149 },
    wrong: { heartbeatMillis: 150 },
    words: "must be less than half of electionMillisMin"
  },
  {
    right: { electionMillisMin: 599 },
    wrong: { electionMillisMin: 600 },
    words: "must be less than electionMillisMax"
  },
  {
    right: { lostLeaderMillisMin: 39 },
    wrong: { lostLeaderMillisMin: 40 },
    words: "must be less than lostLeaderMillisMax"
  },
  {
    right: { lostLeaderMillisMax: 299 },
    wrong: { lostLeaderMillisMax: 300 },
    words: "must be less than electionMillisMin"
  },
  { right: { clockStepMillisMax: 60 }, wrong: { clockStepMillisMax: 59 }, words: "must be at least heartbeatMillis" },
  {
    right: { clockStepMillisMax: 300 },
    wrong: { clockStepMillisMax: 301 },
    words: "must be at most electionMillisMin"
  },
  { right: { ttlMillisMax: 1_000 }, wrong: { ttlMillisMax: 999 }, words: "must be at most ttlMillisMax" },
  { right: { maxHoldMillisMax: 1_000 }, wrong: { maxHoldMillisMax: 999 }, words: "must be at most maxHoldMillisMax" },
  { right: { bodyBytesMax: 4_097 }, wrong: { bodyBytesMax: 4_096 }, words: "must be less than bodyBytesMax" },
  { right: { pageLengthMax: 100 }, wrong: { pageLengthMax: 99 }, words: "must be at most pageLengthMax" },
  // `raftPort` is unset, so it defaults to 9081 from `peers`.
  {
    right: { httpPort: 9080 },
    wrong: { httpPort: 9081 },
    words: "must be different from raftPort, which is 9081 (by default)"
  },
  { right: { rpcPort: 9080 }, wrong: { rpcPort: 9081 }, words: "must be different from raftPort" },
  { right: { rpcPort: 8080 }, wrong: { rpcPort: 8081 }, words: "must be different from httpPort" }
]

describe("Constraints between settings", () => {
  for (const { right, words, wrong } of pairs) {
    it.effect(`${Object.keys(wrong).join()} ${words}`, () =>
      Effect.gen(function*() {
        yield* loadNode1(variables(right))
        const errors = yield* errorsOf(variables(wrong))
        assert.lengthOf(errors, 1)
        assert.include(errors[0], `, but ${words}`)
      }))
  }

  it.effect("clockStepMillisMax defaults to electionMillisMin", () =>
    Effect.gen(function*() {
      const { config } = yield* loadNode1({ HOLDFAST_ELECTION_MILLIS_MIN: "200" })
      assert.strictEqual(config.timings.clockStepMillisMax, 200)
    }))

  it.effect("an invalid value is not also reported as a constraint violation", () =>
    Effect.gen(function*() {
      assert.lengthOf(yield* errorsOf({ HOLDFAST_HEARTBEAT_MILLIS: "x" }), 1)
      assert.lengthOf(yield* errorsOf({ HOLDFAST_PEERS: "node1@h" }), 1)
    }))
})
