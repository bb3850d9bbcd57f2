/**
 * Tests long polling: no request stays silent longer than its client allows, and the queue position survives between
 * requests.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { Waiting } from "../../../src/api/LockEndpoints.ts"
import type { Locks } from "../../../src/server/locks/Locks.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

type LockService = Locks["Service"]

const longPoll = { ...wanted, ttlMs: 60_000, waitMs: 10_000, pollMs: 4000 }

/** A cluster whose lock `door` is held for a day, with the lock services of the leader and of a follower. */
const withHeldLock = Effect.gen(function*() {
  const cluster = yield* makeCluster(3)
  const leader = yield* cluster.elect
  const [follower] = cluster.others(leader)
  const { locks } = cluster.at(leader)
  const holder = yield* during(locks.acquire("door", { ...wanted, ttlMs: 86_400_000 }))
  return { cluster, leader, locks, follower: cluster.at(follower!).locks, holder }
})

const queueLength = (locks: LockService) =>
  Effect.map(during(locks.get("door", "linearizable")), (lock) => lock.queueLength)

/** Sends one poll, and advances the clock by its maximum duration. */
const poll = (locks: LockService, request: Parameters<LockService["acquire"]>[1], millis = 4000) =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(Effect.result(locks.acquire("door", request)), { startImmediately: true })
    yield* TestClock.adjust(millis - 10)
    const early = fiber.pollUnsafe()
    yield* TestClock.adjust(10)
    const late = fiber.pollUnsafe() ?? Exit.succeed(yield* during(Fiber.join(fiber), 400))
    const result = yield* late
    return { isEarly: early !== undefined, answer: result._tag === "Success" ? result.success : result.failure }
  })

const waitingOf = (answer: unknown): Waiting => {
  assert.instanceOf(answer, Waiting)
  return answer as Waiting
}

describe("A long-polling wait", () => {
  clusterTest("a long poll keeps its queue position across requests to any node until `waitMs` ends", function*() {
    const { follower, locks } = yield* withHeldLock
    const first = yield* poll(follower, longPoll)
    const { expiresInMs, owner, position, session } = waitingOf(first.answer)
    assert.deepStrictEqual([first.isEarly, owner, position], [false, "", 1])
    assert.isAtLeast(expiresInMs, 39_000)
    yield* Effect.forkChild(Effect.ignore(locks.acquire("door", { ...wanted, waitMs: 60_000 })))
    yield* TestClock.adjust(100)
    const second = yield* poll(locks, { ...longPoll, session, owner })
    assert.deepStrictEqual([second.isEarly, waitingOf(second.answer).position], [false, 1])
    assert.strictEqual(yield* queueLength(locks), 2)
    // 8.1 of the 10 seconds have passed.
    const third = yield* poll(follower, { ...longPoll, session, owner }, 1700)
    assert.deepStrictEqual([third.isEarly, (third.answer as Error & { _tag: string })._tag], [false, "WaitTimeout"])
    assert.strictEqual(yield* queueLength(locks), 1)
  })

  clusterTest("a long poll reports each waiter's position in the queue", function*() {
    const { follower, locks } = yield* withHeldLock
    const waiters = [locks, follower, locks]
    const polls: Array<Fiber.Fiber<Waiting>> = []
    for (const at of waiters) {
      const waiting = Effect.map(Effect.flip(at.acquire("door", longPoll)), waitingOf)
      polls.push(yield* Effect.forkChild(Effect.orDie(waiting), { startImmediately: true }))
      yield* TestClock.adjust(100)
    }
    yield* TestClock.adjust(4500)
    const responses = yield* Effect.forEach(polls, (poll) => Fiber.join(poll))
    assert.deepStrictEqual(responses.map(({ position }) => position), [1, 2, 3])
  })

  clusterTest("a timeout between two polls is reported to the next poll", function*() {
    const { locks } = yield* withHeldLock
    const { owner, session } = waitingOf((yield* poll(locks, { ...longPoll, waitMs: 4500 })).answer)
    yield* TestClock.adjust(2000)
    const late = yield* during(Effect.flip(locks.acquire("door", { ...longPoll, waitMs: 4500, session, owner })))
    assert.strictEqual(late._tag, "WaitTimeout")
    assert.strictEqual(yield* queueLength(locks), 0)
  })

  clusterTest("a grant between two polls is reported to the next poll", function*() {
    const { holder, locks } = yield* withHeldLock
    const { owner, session } = waitingOf((yield* poll(locks, longPoll)).answer)
    yield* during(SessionApi.release(locks, "door", holder))
    const { holders } = yield* during(locks.get("door", "linearizable"))
    const granted = yield* during(locks.acquire("door", { ...longPoll, session, owner }))
    assert.deepStrictEqual(holders.map(({ token }) => token), [granted.token])
  })

  clusterTest("a long poll keeps its implicit session alive only while the client keeps polling", function*() {
    const { locks } = yield* withHeldLock
    const brief = { ...longPoll, ttlMs: 1000, waitMs: 3_600_000 }
    const { expiresInMs, owner, session } = waitingOf((yield* poll(locks, brief)).answer)
    assert.isAtLeast(expiresInMs, 500)
    yield* TestClock.adjust(500)
    waitingOf((yield* poll(locks, { ...brief, session, owner })).answer)
    assert.strictEqual(yield* queueLength(locks), 1)
    yield* TestClock.adjust(1500)
    assert.strictEqual(yield* queueLength(locks), 0)
    const late = yield* during(Effect.flip(locks.acquire("door", { ...brief, session, owner })))
    assert.strictEqual(late._tag, "SessionExpired")
  })

  clusterTest("a long poll does not keep a client's own session alive", function*() {
    const { locks } = yield* withHeldLock
    const { session } = yield* during(locks.openSession({ ttlMs: 3000, label: "" }))
    const answer = yield* poll(locks, { ...longPoll, session }, 3200)
    assert.strictEqual((answer.answer as Error & { _tag: string })._tag, "SessionExpired")
  })

  clusterTest("a long poll leaves the queue when its client disconnects, but not after a completed poll", function*() {
    const { locks } = yield* withHeldLock
    const { owner, session } = waitingOf((yield* poll(locks, longPoll)).answer)
    yield* TestClock.adjust(1000)
    assert.strictEqual(yield* queueLength(locks), 1)
    const next = yield* Effect.forkChild(locks.acquire("door", { ...longPoll, session, owner }))
    yield* TestClock.adjust(1000)
    yield* Fiber.interrupt(next)
    yield* TestClock.adjust(100)
    assert.strictEqual(yield* queueLength(locks), 0)
  })

  clusterTest("a long poll with a `waitMs` of 0 fails immediately with LockHeld", function*() {
    const { locks } = yield* withHeldLock
    const refused = yield* during(Effect.flip(locks.acquire("door", { ...longPoll, waitMs: 0 })))
    assert.strictEqual(refused._tag, "LockHeld")
  })
})
