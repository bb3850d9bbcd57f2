/** The recorded sequences, their comparison, and their replay against a real node. */
import { assert, layer } from "@effect/vitest"
import { Context, Effect, Layer, Random } from "effect"
import { TestClock } from "effect/testing"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import { makeCluster } from "../cluster/Cluster.ts"
import { runSteps } from "./HttpNode.ts"
import { assertSameResponses, record, type Recording } from "./Replay.ts"
import { type Exchange, type Json, stepMillis } from "./Workload.ts"

class Recorded extends Context.Service<Recorded, Recording>()("test/scenarios/fakes/Recorded") {}

/** With the default timings, most of the time would go into heartbeats. */
const timings = {
  heartbeatMillis: stepMillis,
  clockTickMillis: stepMillis,
  clockStepMillisMax: 2 * stepMillis,
  electionMillisMin: 5 * stepMillis,
  electionMillisMax: 6 * stepMillis
}

const replay = Effect.fnUntraced(function*(recorded: ReadonlyArray<Exchange>) {
  const exchanges = recorded.map(({ body, path }): Exchange => ({ path, body, response: null }))
  const cluster = yield* makeCluster(1, undefined, { timings })
  yield* TestClock.adjust(timings.electionMillisMax)
  const node = cluster.at(yield* cluster.elect)
  yield* runSteps(node.locks, (step) => exchanges[step]!)
  yield* node.stop
  return exchanges.map(({ response }) => response)
}, Effect.provide(MemoryNetwork.layer))

const outcomesOf = ({ path, response }: Exchange, step: number): Array<string> => {
  if (response === null) return []
  const { expiresInMs, notices = [], status, type = status } = response
  const outcome = [path, type].map((part) => String(part).split("/").at(-1)).join(" ")
  return [
    response["step"] === step ? outcome : `${outcome} after a wait`,
    ...response["completed"] === true ? ["completion"] : [],
    ...expiresInMs === 0 ? ["ended grant"] : [],
    ...(notices as Array<Json>).map(({ endsInMs }) => endsInMs === 0 ? "loss notice" : "grace notice")
  ]
}

layer(Layer.effect(Recorded, record))("The replay", (it) => {
  it.effect("reaches every outcome that the fakes implement", () =>
    Effect.map(Recorded, (recording) => {
      const outcomes = [...new Set(recording.flatMap((exchanges) => exchanges.flatMap(outcomesOf)))]
      assert.includeMembers(outcomes, [
        ...[200, "lock-held", "mode-conflict", "deadlock", "request-stale", "already-done"].map((each) =>
          `acquire ${each}`
        ),
        ...[200, 202, "wait-timeout", "session-expired", "outcome-unknown", "already-done"].map((each) =>
          `acquire ${each} after a wait`
        ),
        ...[200, "not-holder", "request-stale"].map((each) => `release ${each}`),
        "renew session-expired",
        "completion",
        "ended grant",
        "loss notice",
        "grace notice"
      ])
    }))

  it.effect("gets the same responses from a real node as from the in-memory node", () =>
    Effect.gen(function*() {
      const recording = yield* Recorded
      assertSameResponses(recording, yield* Random.withSeed(Effect.forEach(recording, replay), "replay"))
    }))

  for (const field of ["step", "token", "expiresInMs", "holdEndsInMs", "endsInMs"]) {
    it.effect(`fails if a fake returns a greater ${field}, or none`, () =>
      Effect.map(Recorded, (recording) => {
        const text = JSON.stringify(recording.map((exchanges) => exchanges.map(({ response }) => response)))
        for (const change of [(value: number) => value + 4, () => undefined]) {
          const responses = JSON.parse(text, (key, value) => key === field ? change(value) : value)
          assert.throws(() => assertSameResponses(recording, responses), /but the replay returned/)
        }
      }))
  }
})
