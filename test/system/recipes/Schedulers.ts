/** The scenarios for the applications that run a scheduled job. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import type { Process } from "../../support/Process.ts"
import { untilTrue } from "../../support/Until.ts"
import { deploy, outputOf, untilAborted, untilLogs } from "./Deployment.ts"
import { assertOutlastsTtl, forceRelease, tokensOf, untilKept } from "./Locks.ts"
import { duringOutage } from "./Node.ts"

export const schedulers = [
  { name: "node-cron", file: "cron.js", exit: { code: 0, signal: null } },
  { name: "NestJS", file: "nest/main.js", exit: { code: null, signal: "SIGTERM" } },
  { name: "Effect", file: "schedule.js", exit: { code: 130, signal: null } }
] as const

type Scheduler = typeof schedulers[number]

const everySecond = { SCHEDULE: "* * * * * *" }

const untilSkipsTwice = (replica: Process) =>
  Effect.suspend(() => {
    const skips = () => outputOf(replica).split("another replica runs the job").length
    const before = skips()
    return untilTrue(() => skips() >= before + 2)
  })

const endMinimumHold = Effect.andThen(untilKept("invoices"), forceRelease("invoices"))

export const assertShutsDown = Effect.fnUntraced(function*({ exit, file }: Scheduler) {
  const { launch, task, tasksOf } = yield* deploy(everySecond)
  const replicas = [yield* launch("node", file), yield* launch("node", file)]

  const short = yield* task("invoices", 1)
  const other = replicas.find((replica) => replica !== short.replica)!
  yield* untilSkipsTwice(other)
  yield* short.replica.kill("SIGINT")
  yield* untilSkipsTwice(other)
  assert.isFalse(short.isAborted())
  yield* short.finish
  assert.deepStrictEqual(yield* short.replica.ended, { ...exit, signal: exit.signal && "SIGINT" })
  yield* untilSkipsTwice(other)
  assert.lengthOf(tasksOf("invoices"), 1)
  yield* endMinimumHold

  const long = yield* task("invoices", 2)
  const stoppedAt = performance.now()
  yield* other.kill("SIGTERM")
  const cleanup = yield* task("cleanup", 1)
  assert.isAbove(cleanup.startedAt - stoppedAt, 19_000)
  yield* assertOutlastsTtl("invoices", long.token)
  assert.isFalse(cleanup.isAborted(), "the shutdown waits for a step that cannot be canceled")
  yield* cleanup.finish
  assert.deepStrictEqual(yield* other.ended, exit)
  assert.isEmpty(yield* tokensOf("invoices"), "an aborted run has no minimum hold")
})

export const assertSurvivesFaults = Effect.fnUntraced(function*({ file }: Scheduler) {
  const { launch, task } = yield* deploy({ ...everySecond, HAS_DEFECT: "1" })
  const replica = yield* launch("node", file)
  yield* untilLogs(replica, /invoices has a defect/)
  yield* endMinimumHold

  yield* (yield* task("invoices", 1)).fail
  yield* untilLogs(replica, /invoices has failed/)
  yield* endMinimumHold

  const revoked = yield* task("invoices", 2)
  yield* forceRelease("invoices")
  yield* untilAborted(revoked)
  yield* (yield* task("cleanup", 1)).finish
  yield* untilLogs(replica, /LockLost/)

  yield* task("invoices", 3)
  yield* duringOutage(Effect.gen(function*() {
    yield* (yield* task("cleanup", 2)).finish
    yield* untilLogs(replica, /Unavailable/)
  }))
  yield* task("invoices", 4)
})
