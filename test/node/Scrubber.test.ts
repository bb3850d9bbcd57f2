/**
 * Tests the scrubber's schedule and its diagnosis after a failed repair.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import type { Environment } from "../../src/node/Environment.ts"
import { Corruptions } from "../../src/node/integrity/Corruptions.ts"
import * as Scrubber from "../../src/node/integrity/Scrubber.ts"
import { NodeMetrics } from "../../src/node/metrics/NodeMetrics.ts"
import { failure } from "../../src/storage/snapshots/SnapshotErrors.ts"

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
