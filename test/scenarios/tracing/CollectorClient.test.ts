/** Tests the retries and the memory bound of the span exporter, with a scripted collector and the test clock. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"
import { FetchHttpClient } from "effect/http"
import { TestClock } from "effect/testing"
import * as TraceSettings from "../../../src/config/TraceSettings.ts"
import { batchesMax, layer } from "../../../src/node/tracing/Otlp.ts"
import { Tracing } from "../../../src/node/tracing/Tracing.ts"

const { settings } = TraceSettings.read({ OTEL_EXPORTER_OTLP_ENDPOINT: "http://127.0.0.1:4318" })

/** Advances the clock in steps, and lets the promises of `fetch` settle between them. */
const pass = (seconds: number) =>
  Effect.replicateEffect(Effect.andThen(TestClock.withLive(Effect.sleep(1)), TestClock.adjust("1 second")), seconds)

const exportTo = Effect.fnUntraced(function*(respond: (attempt: number) => Response) {
  let requests = 0
  const logged: Array<unknown> = []
  const context = yield* Layer.build(layer(settings, "node1")).pipe(
    Effect.provideService(FetchHttpClient.Fetch, async () => respond(requests++)),
    Effect.provide(Logger.layer([Logger.make(({ message }) => void logged.push(message))]))
  )
  // The exporter waits on the test clock for its last batches.
  yield* Effect.addFinalizer(() => pass(200))
  const tracing = Context.get(context, Tracing)!
  const sendBatch = Effect.suspend(() => {
    for (let span = 0; span < 512; span++) tracing.end(tracing.begin("span", { parent: null })!)
    return pass(1)
  })
  return { logged, sendBatch, requests: () => requests }
})

const throttled = (status: number, seconds: number) =>
  new Response(null, { status, headers: { "retry-after": `${seconds}` } })

describe("The span exporter", () => {
  it.effect.each([[400, 1], [408, 1], [500, 1], [429, 4], [502, 4], [503, 4], [504, 4]] as const)(
    "after HTTP %i, the number of attempts is %i",
    ([status, attempts]) =>
      Effect.gen(function*() {
        const { requests, sendBatch } = yield* exportTo(() => new Response(null, { status }))
        yield* sendBatch
        yield* pass(30)
        assert.strictEqual(requests(), attempts)
      })
  )

  it.effect("waits for Retry-After, and stops retrying after a success", () =>
    Effect.gen(function*() {
      const { requests, sendBatch } = yield* exportTo((attempt) => attempt === 0 ? throttled(503, 20) : new Response())
      yield* sendBatch
      yield* pass(15)
      assert.strictEqual(requests(), 1)
      yield* pass(30)
      assert.strictEqual(requests(), 2)
    }))

  it.effect("keeps a limited number of batches for a collector that throttles", () =>
    Effect.gen(function*() {
      const { requests, sendBatch } = yield* exportTo(() => throttled(429, 50))
      yield* Effect.replicateEffect(sendBatch, 2 * batchesMax)
      assert.strictEqual(requests(), batchesMax)
    }))

  it.effect("warns once when its queue overflows", () =>
    Effect.gen(function*() {
      const { logged, sendBatch } = yield* exportTo(() => new Response(new ReadableStream()))
      yield* Effect.replicateEffect(sendBatch, 2 * batchesMax, { concurrency: "unbounded" })
      assert.deepStrictEqual(logged, [["dropping traces: the collector is too slow"]])
    }))

  it.effect("keeps a limited number of batches for a collector that never finishes its response", () =>
    Effect.gen(function*() {
      const { requests, sendBatch } = yield* exportTo(() => new Response(new ReadableStream()))
      yield* Effect.replicateEffect(sendBatch, batchesMax + 1)
      assert.strictEqual(requests(), batchesMax)
    }))
})
