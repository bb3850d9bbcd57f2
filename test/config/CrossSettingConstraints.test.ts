/**
 * Tests each constraint between settings at its boundary, with the last valid pair and the first invalid one.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { variableName } from "../../src/config/SettingDefinition.ts"
import { errorsOf, loadNode1 } from "./reading.ts"

type Values = Readonly<Record<string, number>>

const variables = (values: Values) =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [variableName(key), String(value)]))

const pairs: ReadonlyArray<{ readonly valid: Values; readonly invalid: Values; readonly message: string }> = [
  {
    valid: { heartbeatMillis: 149 },
    invalid: { heartbeatMillis: 150 },
    message: "must be less than half of electionMillisMin"
  },
  {
    valid: { electionMillisMin: 599 },
    invalid: { electionMillisMin: 600 },
    message: "must be less than electionMillisMax"
  },
  {
    valid: { lostLeaderMillisMin: 39 },
    invalid: { lostLeaderMillisMin: 40 },
    message: "must be less than lostLeaderMillisMax"
  },
  {
    valid: { lostLeaderMillisMax: 299 },
    invalid: { lostLeaderMillisMax: 300 },
    message: "must be less than electionMillisMin"
  },
  {
    valid: { clockStepMillisMax: 60 },
    invalid: { clockStepMillisMax: 59 },
    message: "must be at least heartbeatMillis"
  },
  {
    valid: { clockStepMillisMax: 300 },
    invalid: { clockStepMillisMax: 301 },
    message: "must be at most electionMillisMin"
  },
  { valid: { ttlMillisMax: 1_000 }, invalid: { ttlMillisMax: 999 }, message: "must be at most ttlMillisMax" },
  {
    valid: { maxHoldMillisMax: 1_000 },
    invalid: { maxHoldMillisMax: 999 },
    message: "must be at most maxHoldMillisMax"
  },
  { valid: { bodyBytesMax: 4_097 }, invalid: { bodyBytesMax: 4_096 }, message: "must be less than bodyBytesMax" },
  { valid: { pageLengthMax: 100 }, invalid: { pageLengthMax: 99 }, message: "must be at most pageLengthMax" },
  // `raftPort` is unset, so it defaults to 9081 from `peers`.
  {
    valid: { httpPort: 9080 },
    invalid: { httpPort: 9081 },
    message: "must be different from raftPort, which is 9081 (by default)"
  },
  { valid: { rpcPort: 9080 }, invalid: { rpcPort: 9081 }, message: "must be different from raftPort" },
  { valid: { rpcPort: 8080 }, invalid: { rpcPort: 8081 }, message: "must be different from httpPort" }
]

describe("Constraints between settings", () => {
  for (const { valid, message, invalid } of pairs) {
    it.effect(`${Object.keys(invalid).join()} ${message}`, () =>
      Effect.gen(function*() {
        yield* loadNode1(variables(valid))
        const errors = yield* errorsOf(variables(invalid))
        assert.lengthOf(errors, 1)
        assert.include(errors[0], `, but ${message}`)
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
