/** The guarantees of `partitions` in the Effect client, on the test double. */
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, Scope, Stream } from "effect"
import { TestCluster } from "../../../src/testing/TestCluster.ts"
import { pass, withFleet } from "./VirtualFleet.ts"

const failure = Effect.fail("injected failure")

it.effect("the first worker starts at once, the next joins after one TTL, and a stable fleet restarts nothing", () =>
  withFleet(
    16,
    Effect.fnUntraced(function*(fleet) {
      yield* fleet.launch("a")
      yield* fleet.launch("b")
      yield* pass(9_999)
      assert.deepStrictEqual(fleet.shares("a", "b"), [16, 0])
      yield* pass(1)
      assert.deepStrictEqual(fleet.shares("a", "b"), [8, 8])
      yield* pass(60_000, 1_000)
      assert.lengthOf(fleet.starts, 24)
      assert.deepStrictEqual(fleet.warnings, [])
    })
  ))

it.effect("a worker that waits to join takes over at once when the older workers have left", () =>
  withFleet(
    16,
    Effect.fnUntraced(function*(fleet) {
      const a = yield* fleet.launch("a")
      yield* Effect.all([fleet.launch("b"), fleet.launch("c")])
      yield* a.stop
      yield* pass(0)
      assert.deepStrictEqual(fleet.shares("a", "b", "c"), [0, 8, 8])
      assert.isTrue(a.hasEnded())
    })
  ))

it.effect("the partitions of a crashed worker move within one TTL", () =>
  withFleet(
    16,
    Effect.fnUntraced(function*(fleet) {
      const [a] = yield* Effect.all([fleet.launch("a"), fleet.launch("b")])
      yield* pass(10_000)
      yield* a.crash
      yield* pass(6_000)
      assert.deepStrictEqual(fleet.shares("b"), [8])
      yield* pass(4_250)
      assert.deepStrictEqual(fleet.shares("b"), [16])
    })
  ))

it.effect.each([1_000, 11_000])(
  "a worker that crashes every %d ms costs at most one share",
  (lifeMillis) =>
    withFleet(
      16,
      Effect.fnUntraced(function*(fleet) {
        yield* Effect.forEach(["a", "b", "c"], (name) => fleet.launch(name))
        yield* pass(10_000)
        let served = 16
        for (let life = 0; life * lifeMillis < 30_000; life++) {
          const looping = yield* fleet.launch(`loop ${life}`)
          for (let millis = 0; millis < lifeMillis; millis += 500) {
            yield* pass(500)
            served = Math.min(served, fleet.running.size)
          }
          yield* looping.crash
        }
        assert.strictEqual(served, lifeMillis < 10_000 ? 16 : 12)
      })
    )
)

it.effect("hung work keeps only its own partition, and the call returns when that work has stopped", () =>
  withFleet(
    4,
    Effect.fnUntraced(function*(fleet) {
      const resumed = yield* Deferred.make<void>()
      const a = yield* fleet.launch(
        "a",
        (partition) => partition === 0 ? Effect.uninterruptible(Deferred.await(resumed)) : Effect.never
      )
      yield* fleet.launch("b")
      yield* a.stop
      yield* pass(30_000, 1_000)
      assert.deepStrictEqual([fleet.partitionsOf("a"), fleet.shares("b"), a.hasEnded()], [[0], [3], false])
      yield* Deferred.succeed(resumed, undefined)
      yield* pass(0)
      assert.deepStrictEqual([fleet.shares("a", "b"), a.hasEnded()], [[0, 4], true])
    })
  ))

it.effect("after a loss, a worker starts a partition again only when its earlier work has stopped", () =>
  withFleet(
    1,
    Effect.fnUntraced(function*(fleet) {
      const a = yield* fleet.launch("a", () => Effect.uninterruptible(Effect.sleep(5_000)))
      yield* a.client.lose("orders/partitions/0")
      yield* pass(4_750)
      assert.lengthOf(fleet.starts, 1)
      yield* pass(1_250)
      assert.lengthOf(fleet.starts, 2)
      yield* Effect.andThen(a.stop, pass(5_000))
    })
  ))

it.effect("an outage stops the work and ends no call, even one that starts during it", () =>
  withFleet(
    16,
    Effect.fnUntraced(function*(fleet) {
      const a = yield* fleet.launch("a")
      yield* a.client.disconnect
      yield* pass(60_000, 1_000)
      assert.deepStrictEqual([fleet.running.size, a.hasEnded()], [0, false])
      const late = yield* (yield* TestCluster).client()
      yield* late.disconnect
      const call = yield* Effect.forkChild(late.locks.partitions!("other", 1)(() => Effect.never))
      yield* pass(30_000, 1_000)
      yield* Effect.all([a.client.reconnect, late.reconnect, pass(15_000)])
      assert.deepStrictEqual(fleet.shares("a"), [16])
      assert.lengthOf((yield* late.locks.get("other/partitions/0")).holders, 1)
      yield* Fiber.interrupt(call)
    })
  ))

it.effect("a worker whose work always fails gives up its share, and takes it again when it has recovered", () =>
  withFleet(
    16,
    Effect.fnUntraced(function*(fleet) {
      let isBroken = true
      yield* fleet.launch("a")
      yield* fleet.launch("b", () => isBroken ? failure : Effect.never)
      yield* pass(12_750)
      const own = fleet.partitionsOf("a")
      assert.lengthOf(own, 8)
      yield* pass(500)
      assert.deepStrictEqual(fleet.shares("a"), [16])
      assert.isTrue(fleet.warnings.some((warning) => /^b: .*gives them up for 10 s/.test(warning)))
      assert.isTrue(fleet.warnings.some((warning) => /^b: .*orders\/partitions.*injected failure/.test(warning)))
      isBroken = false
      yield* pass(10_000)
      assert.deepStrictEqual(fleet.shares("a", "b"), [8, 8])
      assert.lengthOf(fleet.starts.filter(({ partition }) => own.includes(partition)), 8)
    })
  ))

it.effect("if all workers fail together, every partition is still retried, and all recover", () =>
  withFleet(
    6,
    Effect.fnUntraced(function*(fleet) {
      const broken = yield* Deferred.make<never, string>()
      let behavior: Effect.Effect<never, string> = Deferred.await(broken)
      yield* Effect.forEach(["a", "b", "c"], (name) => fleet.launch(name, () => behavior))
      yield* pass(10_000)
      yield* Deferred.fail(broken, "the database is down")
      yield* pass(6_500)
      assert.lengthOf(fleet.warnings.filter((warning) => warning.includes("gives them up")), 3)
      behavior = Effect.never
      yield* pass(3_000)
      assert.deepStrictEqual(fleet.shares("a", "b", "c"), [2, 2, 2])
      const starts = fleet.starts.length
      yield* pass(20_000)
      assert.deepStrictEqual([fleet.shares("a", "b", "c"), fleet.starts.length], [[2, 2, 2], starts])
    })
  ))

it.effect.each([3, 12])(
  "one of %d partitions that fails on three workers disturbs no other",
  (count) =>
    withFleet(
      count,
      Effect.fnUntraced(function*(fleet) {
        yield* Effect.forEach(
          ["a", "b", "c"],
          (name) => fleet.launch(name, (one) => one === 0 ? failure : Effect.never)
        )
        yield* pass(10_000)
        fleet.starts.length = 0
        yield* pass(120_000, 1_000)
        assert.deepStrictEqual([...new Set(fleet.starts.map(({ partition }) => partition))], [0])
        assert.isBelow(fleet.starts.length, 40)
        assert.strictEqual(fleet.running.size, count - 1)
      })
    )
)

it.effect("failed work is retried after a delay that doubles to 30 s, and work that returns after 1 s", () =>
  withFleet(
    2,
    Effect.fnUntraced(function*(fleet) {
      yield* fleet.launch("a", (partition) => partition === 0 ? Effect.die("a defect") : Effect.void)
      yield* pass(91_000, 1_000)
      const secondsOf = (one: number) =>
        fleet.starts.flatMap(({ at, partition }) => partition === one ? at / 1_000 : [])
      assert.deepStrictEqual(secondsOf(0), [0, 1, 3, 7, 15, 31, 61, 91])
      assert.lengthOf(secondsOf(1), 92)
    })
  ))

it.effect("a worker with another count gets nothing until the older workers have stopped, and both sides warn", () =>
  withFleet(
    4,
    Effect.fnUntraced(function*(fleet) {
      const a = yield* fleet.launch("a")
      yield* fleet.launch("b", undefined, 6)
      yield* pass(20_000)
      assert.deepStrictEqual(fleet.shares("a", "b"), [4, 0])
      assert.deepStrictEqual(fleet.warnings, [
        `b: the oldest worker of "orders" has 4 partitions, but this worker has 6, ` +
        "and gets none until the older ones stop",
        `a: the oldest worker of "orders" has 4 partitions, but another worker has 6, ` +
        "and gets none until the older ones stop"
      ])
      yield* a.stop
      assert.deepStrictEqual(fleet.shares("a", "b"), [0, 6])
    })
  ))

it.effect.each(["acquire:other/*", "look:orders/*", "acquire:orders/members*"])(
  "a worker with only the permission %s fails with Forbidden, and leaves no lock",
  (permission) =>
    withFleet(
      4,
      Effect.fnUntraced(function*() {
        const cluster = yield* TestCluster
        const { allow, locks } = yield* cluster.client()
        yield* allow(permission)
        assert.strictEqual((yield* Effect.flip(locks.partitions!("orders", 4)(() => Effect.never)))._tag, "Forbidden")
        assert.isEmpty((yield* cluster.look("orders/members")).holders)
      })
    )
)

it.effect("an invalid name, count or TTL fails with InvalidRequest, which names it", () =>
  withFleet(
    4,
    Effect.fnUntraced(function*() {
      const { locks } = yield* (yield* TestCluster).client()
      const calls = [
        ...[0, 1.5, 16_385, NaN].map((count) => ["count", locks.partitions!("orders", count)] as const),
        ...["", "x".repeat(500)].map((name) => ["name", locks.partitions!(name, 4)] as const),
        ["ttl", locks.partitions!("orders", 4, { ttl: -1 })] as const,
        ["ttl", locks.partitions!("orders", 4, { ttl: 10 })] as const
      ]
      for (const [field, call] of calls) {
        assert.deepInclude(yield* Effect.flip(call(() => Effect.never)), { _tag: "InvalidRequest", field })
      }
    })
  ))

it.effect("closing the client ends the call of a member, and of a worker that waits to join", () =>
  withFleet(
    4,
    Effect.fnUntraced(function*() {
      const cluster = yield* TestCluster
      const start = Effect.gen(function*() {
        const scope = yield* Scope.make()
        const { locks } = yield* Scope.provide(cluster.client(), scope)
        const call = yield* Effect.forkChild(locks.partitions!("orders", 4)(() => Effect.never))
        yield* pass(0)
        return { call, scope }
      })
      for (const { call, scope } of [yield* start, yield* start].toReversed()) {
        yield* Effect.andThen(Scope.close(scope, Exit.void), pass(1_000))
        assert.deepStrictEqual(call.pollUnsafe(), Exit.void)
      }
    })
  ))

it.effect("a watch runs onStart once, and delivers a change that onStart makes", () =>
  withFleet(
    4,
    Effect.fnUntraced(function*() {
      const { locks } = yield* (yield* TestCluster).client()
      let starts = 0
      const onStart = locks.withLock("report")(Effect.sync(() => starts++)).pipe(Effect.orDie)
      const events = yield* locks.watch("report", { onStart }).pipe(Stream.take(2), Stream.runCollect)
      assert.deepStrictEqual([events.map(({ event }) => event), starts], [["granted", "released"], 1])
    })
  ))
