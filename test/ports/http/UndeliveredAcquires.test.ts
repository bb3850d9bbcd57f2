/** The order and the pace of withdrawals. `scenarios/cluster/StreamingApi.test.ts` tests their effect. */
import { expect, it } from "@effect/vitest"
import { Array, Effect } from "effect"
import { TestClock } from "effect/testing"
import type { FreshnessView } from "../../../src/node/Freshness.ts"
import { graceMillis, UndeliveredAcquires } from "../../../src/ports/http/streaming/UndeliveredAcquires.ts"
import type { ClientStream } from "../../../src/server/streams/ClientStream.ts"

const setUp = (inFlightCount: number) => {
  const freshness = { followingSince: 0 as number | null, staleness: null }
  const stream = { inFlightCount, takeInFlight: () => [] }
  const undelivered = new UndeliveredAcquires(freshness as FreshnessView, () => 0)
  const withdrawal = undelivered.withdrawAfterGrace(stream as unknown as ClientStream<string>)
  return { freshness, stream, undelivered, start: Effect.forkChild(withdrawal, { startImmediately: true }) }
}

it.effect("attempts are withdrawn oldest first and in batches, which pause while there is no leader", () =>
  Effect.gen(function*() {
    const { freshness, start, undelivered } = setUp(0)
    const withdrawn: Array<number> = []
    for (const at of Array.range(0, 299)) undelivered.add(() => withdrawn.push(at))
    yield* Effect.andThen(start, TestClock.adjust(graceMillis + 500))
    freshness.followingSince = null
    yield* TestClock.adjust(1_000)
    expect(withdrawn).toEqual(Array.range(0, 255))
    freshness.followingSince = 0
    yield* TestClock.adjust(25)
    expect(withdrawn).toEqual(Array.range(0, 299))
  }))

it.effect("without a leader, a closed stream is freed as soon as its requests have failed", () =>
  Effect.gen(function*() {
    const { freshness, start, stream } = setUp(1)
    freshness.followingSince = null
    const withdrawal = yield* start
    yield* TestClock.adjust(10_000)
    expect(withdrawal.pollUnsafe()).toBeUndefined()
    stream.inFlightCount = 0
    yield* TestClock.adjust(250)
    expect(withdrawal.pollUnsafe()).toBeDefined()
  }))
