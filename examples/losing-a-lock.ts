/**
 * Tests a program against losing its lock. A nightly report is written in three parts. Each run loses the lock at a
 * different point, in an in-memory cluster on the test clock, so the runs take no real time.
 *
 * The careless report keeps writing after its lock is lost. The careful one checks the lock before each part.
 */
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { CurrentLock, LockClient } from "holdfast"
import { loseAtEveryAwait, TestCluster } from "holdfast/testing"

const report = (isCareful: boolean, written: (isHeld: boolean) => void) =>
  Effect.gen(function*() {
    const locks = yield* LockClient
    const cluster = yield* TestCluster
    const part = Effect.gen(function*() {
      yield* Effect.sleep("20 seconds")
      const { holders } = yield* cluster.look("report")
      if (isCareful) yield* (yield* CurrentLock).assertHeld
      written(holders.length === 1)
    })
    // Each part must be atomic, so it is uninterruptible and has to check the lock itself.
    yield* locks.withLock("report")(Effect.replicateEffect(Effect.uninterruptible(part), 3))
  })

const check = Effect.fnUntraced(function*(isCareful: boolean) {
  let without = 0
  const exits = yield* loseAtEveryAwait("report", report(isCareful, (isHeld) => without += isHeld ? 0 : 1))
  const finished = exits.filter(({ _tag }) => _tag === "Success").length
  console.log(`${isCareful ? "careful" : "careless"}: ${exits.length} runs, ${finished} completed`)
  console.log(`  parts written without the lock: ${without}`)
})

await Effect.runPromise(
  Effect.andThen(check(false), check(true)).pipe(Effect.provide(TestClock.layer()))
)
