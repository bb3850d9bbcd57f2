/** A chaos run must fail if it has not exercised an action, but never by chance. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { unexercised } from "./Coverage.ts"
import * as Nemesis from "./nemesis/Nemesis.ts"

const findingsOf = (run: Partial<Parameters<typeof unexercised>[0]>) =>
  unexercised({
    actions: new Map(),
    delayedCalls: { sync: 1, write: 0, read: 0 },
    diskObstacle: null,
    minutes: 1,
    repairs: 1,
    ...run
  }).map(({ message }) => message)

describe("The coverage of a chaos run", () => {
  it.effect.each([
    { rejections: 9, findings: [] },
    { rejections: 10, findings: ["transfer was rejected all 15 times: 404"] }
  ])(
    "an operation that the healed cluster rejects $rejections more times has the findings $findings",
    ({ findings, rejections }) =>
      Effect.gen(function*() {
        let calls = 0
        const run = () => Effect.sync(() => calls++ < rejections ? "404" : null)
        const nemesis = Nemesis.make([], [{ name: "transfer", ends: false, run }])
        nemesis.actions.set("transfer", { done: 0, refused: 5, lastError: "503" })
        const retrying = yield* Effect.forkChild(Nemesis.retryRejected(nemesis, []))
        yield* TestClock.adjust("1 minute")
        yield* Fiber.join(retrying)
        assert.deepStrictEqual(findingsOf({ actions: nemesis.actions }), findings)
      })
  )

  it.each([
    ["snapshot never occurred", { actions: new Map([["snapshot", { done: 0, refused: 0, lastError: null }]]) }],
    ["the disk faults delayed no sync", { delayedCalls: { sync: 0, write: 0, read: 0 } }],
    ["the flipped bits caused no repair", { repairs: 0 }]
  ])("only a long run fails because %s", (finding, run) => {
    assert.deepStrictEqual(findingsOf({ ...run, minutes: 9 }), [])
    assert.deepStrictEqual(findingsOf({ ...run, minutes: 10 }), [finding])
  })
})
