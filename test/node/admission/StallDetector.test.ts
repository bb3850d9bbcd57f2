/** Tests how long the backlog of a stall is excluded from the load. */
import { assert, it } from "@effect/vitest"
import { StallDetector } from "../../../src/node/admission/StallDetector.ts"

const setUp = () => {
  let now = 0
  const stalls = new StallDetector(() => now)
  const sleep = (millis: number) => now += millis
  /** Runs two requests that take the given time. */
  const run = (millis: number, isDecided = true) => {
    stalls.started()
    stalls.started()
    sleep(millis)
    stalls.finished(isDecided)
    stalls.finished(isDecided)
  }
  return { run, sleep, stalls }
}

it.each([[1_001, 1_001], [3_000, 3_000], [3_600_000, 10_000]])(
  "after a stall of %i ms, the node is catching up for %i ms",
  (stallMillis, catchUpMillis) => {
    const { run, sleep, stalls } = setUp()
    run(stallMillis)
    sleep(catchUpMillis - 1)
    assert.isTrue(stalls.isCatchingUp)
    sleep(1)
    assert.isFalse(stalls.isCatchingUp)
  }
)

it("a short stall does not end the catch-up after a long stall", () => {
  const { run, sleep, stalls } = setUp()
  run(10_000)
  sleep(2_000)
  run(1_100)
  sleep(5_000)
  assert.isTrue(stalls.isCatchingUp)
})

it("if every commit takes over a second, the node is not catching up", () => {
  const { run, stalls } = setUp()
  for (let round = 0; round < 2; round++) run(1_200)
  assert.isFalse(stalls.isCatchingUp)
})

it("an idle period and a commit of a second are not stalls", () => {
  const { run, sleep, stalls } = setUp()
  sleep(5_000)
  run(1_000)
  assert.isFalse(stalls.isCatchingUp)
})

it("requests that fail after a long time leave no backlog to catch up with", () => {
  const { run, stalls } = setUp()
  run(5_000, false)
  run(10)
  assert.isFalse(stalls.isCatchingUp)
})
