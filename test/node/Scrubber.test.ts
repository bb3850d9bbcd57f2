/**
 * Tests the scrubber's schedule and its diagnosis after a failed repair.
 */
import { assert, expect, it } from "@effect/vitest"
import { Effect, Logger, References } from "effect"
import { TestClock } from "effect/testing"
import type { Environment } from "../../src/node/Environment.ts"
import { Corruptions } from "../../src/node/integrity/Corruptions.ts"
import * as Scrubber from "../../src/node/integrity/Scrubber.ts"
import { NodeMetrics } from "../../src/node/metrics/NodeMetrics.ts"
import { intact, type Scrub, ScrubFailed } from "../../src/storage/Scrub.ts"
import { failure } from "../../src/storage/snapshots/SnapshotErrors.ts"
import { stub } from "../support/Stub.ts"
import { makeLogs } from "../transport/Logs.ts"

const scrubIntervalMillis = 3_600_000

it.effect("A corrupt snapshot whose repair failed counts as repaired once a scrub finds its successor intact", () =>
  Effect.gen(function*() {
    const metrics = new NodeMetrics(0)
    const env = { config: { nodeId: "n1", scrubIntervalMillis } as Environment["config"], metrics, now: () => 0 }
    const corruptions = new Corruptions(env, null)
    let corruption: string | null = "a wrong checksum"
    yield* Effect.forkChild(Scrubber.run({
      corruptions,
      env,
      logStore: { scrub: () => Effect.succeed({ corruption: null, bypassedCache: true }) },
      logWriter: { rewrite: () => Effect.die("the log is intact") },
      snapshotStore: { scrub: () => Effect.sync(() => ({ corruption, bypassedCache: true })) },
      snapshotter: { rewrite: () => Effect.fail(failure("full", "snapshot", "on demand")) }
    }))
    const stateAfter = (millis: number) =>
      Effect.map(TestClock.adjust(millis), () => ({ scrubs: metrics.scrubs, isCorrupt: corruptions.hasUnrepaired }))
    assert.deepStrictEqual(yield* stateAfter(scrubIntervalMillis), { scrubs: 1, isCorrupt: true })
    corruption = null
    assert.deepStrictEqual(yield* stateAfter(59_999), { scrubs: 1, isCorrupt: true })
    assert.deepStrictEqual(yield* stateAfter(1), { scrubs: 2, isCorrupt: false })
    assert.deepStrictEqual(yield* stateAfter(scrubIntervalMillis - 1), { scrubs: 2, isCorrupt: false })
    assert.deepStrictEqual(yield* stateAfter(1), { scrubs: 3, isCorrupt: false })
  }).pipe(Effect.provide(Logger.layer([]))))

const succeeds: Scrub = (pause) => Effect.as(pause, intact)

const start = Effect.fnUntraced(function*(intervalMillis: number, scrubs: Readonly<Record<string, Scrub>>) {
  const { log = succeeds, snapshot = succeeds } = scrubs
  const [metrics, logs] = [new NodeMetrics(0), makeLogs()]
  const env = stub<Environment>({ config: { scrubIntervalMillis: intervalMillis }, metrics, now: () => 0 })
  const rewrite = () => Effect.succeed(undefined as never)
  yield* Scrubber.run({
    corruptions: new Corruptions(env, null),
    env,
    logStore: { scrub: log },
    logWriter: { rewrite },
    snapshotStore: { scrub: snapshot },
    snapshotter: { rewrite }
  }).pipe(logs.keep, Effect.provideService(References.MinimumLogLevel, "Debug"), Effect.forkChild)
  return { logs, metrics, scrubsAfter: (millis: number) => Effect.map(TestClock.adjust(millis), () => metrics.scrubs) }
})

it.effect.each([[1_000, 100], [60_000, 250]] as const)(
  "With an interval of %d ms, each pause of a scrub lasts %d ms",
  ([interval, pause]) =>
    Effect.gen(function*() {
      const { logs, scrubsAfter } = yield* start(interval, {})
      expect([yield* scrubsAfter(interval + 2 * pause - 1), yield* scrubsAfter(1)]).toEqual([0, 1])
      expect(logs.lines).toMatchObject([{ level: "DEBUG", message: "scrubbed the data directory" }])
    })
)

it.effect.each(["log", "snapshot"])(
  "A scrub of the %s that cannot run is logged, and does not count",
  (store) =>
    Effect.gen(function*() {
      const fails: Scrub = () => Effect.fail(new ScrubFailed({ message: "EMFILE" }))
      const { logs, scrubsAfter } = yield* start(1_000, { [store]: fails })
      assert.strictEqual(yield* scrubsAfter(2_500), 0)
      expect(logs.warnings()).toEqual([1, 2].map(() => "failed to scrub the data directory: EMFILE"))
    })
)

it.effect("A file system without direct reads is reported once", () =>
  Effect.gen(function*() {
    const cached: Scrub = () => Effect.succeed({ ...intact, bypassedCache: false })
    const { logs, scrubsAfter } = yield* start(1_000, { log: cached })
    assert.strictEqual(yield* scrubsAfter(2_500), 2)
    expect(logs.warnings()).toEqual([expect.stringContaining("no direct reads")])
  }))

it.effect.each([[0, 0], [1_000, 1]] as const)(
  "With an interval of %d ms, a corrupt log and snapshot are each repaired %d times in one second",
  ([interval, count]) =>
    Effect.gen(function*() {
      const corrupt: Scrub = () => Effect.succeed({ ...intact, corruption: "a wrong checksum" })
      const { metrics, scrubsAfter } = yield* start(interval, { log: corrupt, snapshot: corrupt })
      expect([yield* scrubsAfter(1_000), metrics.diskRepairs]).toEqual([count, { log: count, snapshot: count }])
    })
)
