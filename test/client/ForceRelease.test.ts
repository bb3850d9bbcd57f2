/**
 * Force-release and deadlock detection in the client.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import { CurrentLock, LockClient, type Notice } from "../../src/index.ts"
import { createClient } from "../../src/promise.ts"
import { TestCluster } from "../../src/testing.ts"
import * as RealNode from "../cli/support/RealNode.ts"
import { inCluster } from "../testing/inCluster.ts"

describe("A force-release", () => {
  inCluster(
    "a force-release notifies the holder, allows it 90% of the grace period, and passes the lock on",
    function*() {
      const { client } = yield* TestCluster
      const { locks: others } = yield* client({ label: "deployment" })
      const lock = yield* (yield* LockClient).acquire("report")
      const next = yield* Effect.forkChild(Effect.scoped(others.acquire("report")))
      yield* TestClock.adjust("1 second")
      const freed = yield* others.free("report", { within: "30 seconds", reason: "a new version" })
      assert.deepStrictEqual(freed, { endsInMs: 30_000, alsoEnds: [] })
      yield* TestClock.adjust("100 millis")
      const notice: Notice = lock.notice.reason
      assert.deepInclude(notice, { by: "deployment", reason: "a new version" })
      yield* TestClock.adjust("26 seconds")
      assert.notStrictEqual(yield* lock.state, "lost")
      yield* TestClock.adjust("1 second")
      assert.strictEqual((yield* Effect.flip(lock.assertHeld)).reason, "freed")
      assert.isUndefined(next.pollUnsafe())
      yield* TestClock.adjust("3 seconds")
      yield* Fiber.join(next)
    }
  )
})

describe("A force-release of a free lock", () => {
  inCluster("force-releasing a free lock fails with an error that names the lock", function*() {
    const locks = yield* LockClient
    const unheld = "nobody holds \"report\"; nothing was released"
    assert.strictEqual((yield* Effect.flip(locks.free("report"))).message, unheld)
    yield* locks.acquire("report")
    const rejection = yield* Effect.flip(locks.free("report", { token: 4711 }))
    assert.deepInclude(rejection, { _tag: "NotHolder", message: unheld.replace(";", " with token 4711;") })
  })
})

describe("An immediate force-release", () => {
  inCluster("an immediate force-release stops the holder's work and leaves its other locks held", function*() {
    const { client } = yield* TestCluster
    const { locks: others } = yield* client({ label: "operator" })
    const locks = yield* LockClient
    const other = yield* locks.acquire("other")
    const work = yield* Effect.forkChild(Effect.flip(locks.withLock("report")(Effect.never)))
    yield* TestClock.adjust("1 second")
    assert.deepStrictEqual(yield* others.free("report", { within: 0 }), { endsInMs: 0, alsoEnds: [] })
    yield* Effect.scoped(others.tryAcquire("report"))
    yield* TestClock.adjust("100 millis")
    const lost = yield* Fiber.join(work)
    assert.deepInclude(lost, { _tag: "LockLost", reason: "freed" })
    assert.strictEqual(yield* other.state, "held")
  })
})

describe("A program that never releases its force-released locks", () => {
  inCluster("a program keeps its other locks even if it never releases its force-released locks", function*() {
    const { client } = yield* TestCluster
    const { locks: others } = yield* client({ label: "operator" })
    const locks = yield* LockClient
    const kept = yield* locks.acquire("kept")
    for (const within of [0, 1_000]) {
      const names = Array.from({ length: 510 }, (_, at) => `report/${at}`)
      yield* Effect.forEach(names, (name) => locks.acquire(name), { concurrency: "unbounded" })
      yield* Effect.forEach(names, (name) => others.free(name, { within }), { concurrency: "unbounded" })
      for (let step = 0; step < 5; step++) yield* TestClock.adjust("6 seconds")
    }
    yield* kept.assertHeld
  })
})

describe("An acquire with takeBack 0", () => {
  inCluster("an acquire with takeBack 0 does not force-release the lock", function*() {
    const { client } = yield* TestCluster
    const { locks: others } = yield* client({ label: "other" })
    const lock = yield* (yield* LockClient).acquire("report")
    const rejection = yield* Effect.flip(
      others.acquire("report", { takeBack: 0, wait: "1 second" }).pipe(
        Effect.raceFirst(Effect.andThen(TestClock.adjust("2 seconds"), Effect.never))
      )
    )
    assert.strictEqual(rejection._tag, "WaitTimeout")
    yield* lock.assertHeld
  })

  inCluster("an acquire with takeBack 0 logs one warning per client, which suggests `free`", function*() {
    const logged: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void logged.push(String(message)))])
    const { locks } = yield* Effect.provide((yield* TestCluster).client(), logger)
    yield* locks.acquire("a", { takeBack: "1 second" })
    assert.deepStrictEqual(logged, [])
    for (const name of ["b", "c"]) yield* locks.acquire(name, { takeBack: 0 })
    assert.lengthOf(logged, 1)
    assert.include(logged[0], "call `free(")
  })

  inCluster("a try with a wait logs one warning, even after the warning about takeBack", function*() {
    const logged: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void logged.push(String(message)))])
    const { locks } = yield* Effect.provide((yield* TestCluster).client(), logger)
    const options = { ttl: 5_000, wait: 1_000 }
    yield* locks.acquire("a", { ...options, takeBack: 0 })
    for (const name of ["b", "c"]) yield* locks.tryAcquire(name, options)
    assert.lengthOf(logged, 2)
    assert.include(logged[1], "ignores `wait`")
  })
})

describe("A deadlock between two programs", () => {
  inCluster("a deadlock between two programs is reported to exactly one of them within two seconds", function*() {
    const { client } = yield* TestCluster
    const { locks: others } = yield* client({ label: "other" })
    const locks = yield* LockClient
    const both = (of: LockClient["Service"], first: string, second: string) =>
      of.withLock(first)(
        Effect.andThen(
          Effect.sleep("100 millis"),
          of.withLock(second)(Effect.flatMap(CurrentLock, ({ token }) => token))
        )
      )
    const one = yield* Effect.forkChild(Effect.exit(both(locks, "a", "b")))
    const other = yield* Effect.forkChild(Effect.exit(both(others, "b", "a")))
    yield* TestClock.adjust("2 seconds")
    const exits = [yield* Fiber.join(one), yield* Fiber.join(other)]
    assert.deepStrictEqual(exits.map(({ _tag }) => _tag).toSorted(), ["Failure", "Success"])
    assert.include(JSON.stringify(exits), "/problems/deadlock")
  })
})

const pause = (millis: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, millis))

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("A watcher of a real node", (it) => {
  it.effect.each(["rpc", "http"] as const)(
    "a watcher receives the revocation notice over %s",
    (transport) =>
      Effect.flatMap(RealNode.RealNode, ({ http, rpc }) =>
        Effect.promise(async () => {
          await using client = await createClient({ nodes: [transport === "rpc" ? rpc : `http://${http}`] })
          let isNotified = false
          const watch = async (): Promise<void> => {
            for await (const { event } of client.watch(transport)) {
              // The lock may have been released meanwhile, in which case another grant follows.
              if (event === "granted") await client.free(transport, { within: "10 seconds" }).catch(() => {})
              isNotified = event === "notice"
              if (isNotified) return
            }
          }
          const work = async (): Promise<void> => {
            await client.withLock(transport, () => pause(200))
            if (!isNotified) await work()
          }
          await Promise.all([watch(), work()])
          assert.isTrue(isNotified)
        }))
  )
})
