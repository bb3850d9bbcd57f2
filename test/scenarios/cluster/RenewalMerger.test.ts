/** Renewals that arrive at all three nodes faster than the leader appends entries for them. */
import { assert, describe } from "@effect/vitest"
import { Array, Clock, Effect, Fiber } from "effect"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import type { Request } from "../../../src/node/RaftNode.ts"
import type { Outcome } from "../../../src/node/requests/PendingRequests.ts"
import { paceMillis, routinePaceMillis, routineSlackMillisMin } from "../../../src/node/requests/RenewalPace.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { end, open, renew } from "../../lock/support/commands.ts"
import { clusterTest, during, makeCluster, pass } from "./Cluster.ts"

/** A cluster that has been under load for long enough to empty its token buckets. */
const underLoad = Effect.gen(function*() {
  const cluster = yield* makeCluster(3)
  const leaderId = yield* cluster.elect
  const submit = Effect.fnUntraced(function*(id: NodeId, command: LockCommand, isPrompt = false) {
    const [{ node }, since] = [cluster.at(id), yield* Clock.currentTimeMillis]
    const _tag = yield* Effect.callback<string>((resume) => {
      const settle = (outcome: Outcome) =>
        resume(Effect.succeed("reply" in outcome ? outcome.reply._tag : outcome.failure))
      node.propose((request) => ({ ...command, request }) as Request, 0, settle, { isPrompt })
    })
    return { _tag, millis: (yield* Clock.currentTimeMillis) - since }
  })
  /** Submits one renewal every 3 ms, at each node in turn. */
  const load = (millis: number, sessionAt: (at: number) => string = () => "s") =>
    Effect.forEach(
      Array.range(1, millis / 3),
      (at) => Effect.tap(Effect.forkScoped(submit(cluster.ids[at % 3]!, renew(sessionAt(at)))), pass(3))
    )
  yield* during(submit(leaderId, open("s", 60_000)))
  yield* load(300)
  const lastIndex = Effect.map(cluster.at(leaderId).node.status, ({ lastLogIndex }) => lastLogIndex)
  return { cluster, lastIndex, leaderId, load, submit }
})

/** The sessions from 1 to 200 have just been renewed, and the next renewal of those up to 400 is routine. */
const underRoutineLoad = Effect.tap(
  underLoad,
  Effect.fnUntraced(function*({ leaderId, load, submit }) {
    const opened = Array.range(1, 400).map((at) => submit(leaderId, open(`${at}`, 60_000)))
    yield* during(Effect.all(opened, { concurrency: "unbounded" }))
    yield* pass(routineSlackMillisMin + 300)
    yield* load(600, (at) => `${at}`)
  })
)

const outcomesOf = (results: ReadonlyArray<{ readonly _tag: string }>) => Array.dedupe(results.map(({ _tag }) => _tag))

describe("Renewals under load", () => {
  clusterTest("the renewals of three nodes take one entry per interval, and wait at most two intervals", function*() {
    const { lastIndex, load } = yield* underLoad
    const before = yield* lastIndex
    const renewals = yield* load(24 * paceMillis)
    assert.closeTo((yield* lastIndex) - before, 24, 1)
    yield* pass(100)
    const results = yield* Fiber.joinAll(renewals)
    assert.deepStrictEqual(outcomesOf(results), ["SessionRenewed"])
    assert.isAtMost(Math.max(...results.map(({ millis }) => millis)), 2 * paceMillis + 10)
  })

  clusterTest("the routine renewals of three nodes take one entry per longer interval", function*() {
    const { lastIndex, load } = yield* underRoutineLoad
    const before = yield* lastIndex
    const renewals = yield* load(6 * routinePaceMillis, (at) => `${200 + at}`)
    assert.closeTo((yield* lastIndex) - before, 6, 1)
    yield* pass(3 * routinePaceMillis)
    const results = yield* Fiber.joinAll(renewals)
    assert.deepStrictEqual(outcomesOf(results), ["SessionRenewed"])
    assert.isAtMost(Math.max(...results.map(({ millis }) => millis)), 2 * routinePaceMillis + 10)
  })

  clusterTest("a prompt renewal among routine ones waits at most 50 ms at its follower and the leader", function*() {
    const { cluster, leaderId, load, submit } = yield* underRoutineLoad
    const renewals = []
    // The rounds begin at different times in the longer interval.
    for (let round = 0; round < 4; round++) {
      const prompt = submit(cluster.others(leaderId)[0]!, renew(`${400 - round}`), true)
      renewals.push(yield* Effect.forkScoped(prompt))
      yield* load(129, (at) => `${200 + 43 * round + at}`)
    }
    yield* pass(3 * routinePaceMillis)
    const results = yield* Fiber.joinAll(renewals)
    assert.deepStrictEqual(outcomesOf(results), ["SessionRenewed"])
    assert.isAtMost(Math.max(...results.map(({ millis }) => millis)), 50 + 10)
  })

  clusterTest("another command is not delayed, and does not overtake the renewals of its node", function*() {
    const { cluster, leaderId, load, submit } = yield* underLoad
    for (const id of [...cluster.others(leaderId), leaderId]) {
      yield* during(submit(id, open(id, 60_000)))
      const renewals = yield* Effect.replicateEffect(Effect.tap(Effect.forkScoped(submit(id, renew(id))), load(9)), 10)
      const ended = yield* Effect.forkScoped(submit(id, end(id)))
      yield* pass(10)
      assert.isDefined(ended.pollUnsafe())
      assert.deepStrictEqual(outcomesOf(yield* during(Fiber.joinAll(renewals))), ["SessionRenewed"])
    }
  })

  clusterTest("deferred renewals succeed with the next leader after a leadership transfer", function*() {
    const { cluster, leaderId, load } = yield* underLoad
    yield* Effect.forkScoped(Effect.delay(cluster.at(leaderId).node.handOver, 70))
    const results = yield* during(Fiber.joinAll(yield* load(150)), 200)
    assert.deepStrictEqual(outcomesOf(results), ["SessionRenewed"])
    assert.notStrictEqual(yield* cluster.elect, leaderId)
  })
})
