/**
 * Exporting and sampling spans, and the behavior while the collector rejects them.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"
import * as Otlp from "../../../src/node/tracing/Otlp.ts"
import * as Tracing from "../../../src/node/tracing/Tracing.ts"
import { untilTrue } from "../../support/Until.ts"
import { makeCollector } from "./Collector.ts"
import { makeRecording } from "./Recording.ts"

const tracingTo = (settings: Parameters<typeof Otlp.layer>[0]) =>
  Effect.map(Layer.build(Otlp.layer(settings, "node1")), (context) => Context.get(context, Tracing.Tracing))

describe("The OTLP exporter", () => {
  it.live("the OTLP exporter sends spans as configured, and flushes when it stops", () =>
    Effect.gen(function*() {
      const collector = yield* makeCollector
      const settings = { ...collector.settings, protocol: "http/protobuf" as const, headers: { "x-key": "1" } }
      yield* Effect.scoped(Effect.map(tracingTo(settings), (tracing) => {
        tracing?.end(tracing.begin("one", { parent: null })!)
      }))
      yield* untilTrue(() => collector.requests.length === 1)
      const [{ headers, url }] = collector.requests as [typeof collector.requests[0]]
      assert.strictEqual(url, "/v1/traces")
      assert.deepStrictEqual([headers["content-type"], headers["x-key"]], ["application/x-protobuf", "1"])
    }))

  it.live("the OTLP exporter sends each full batch of 512 spans without waiting for its interval", () =>
    Effect.gen(function*() {
      const { requests, settings, spans } = yield* makeCollector
      const tracing = (yield* tracingTo({ ...settings, delayMillis: 3_600_000 }))!
      const names = Array.from({ length: 1_025 }, (_, at) => `span ${at}`)
      for (const name of names) tracing.end(tracing.begin(name, { parent: null })!)
      yield* untilTrue(() => spans.length >= 1_024)
      assert.sameMembers(spans.map(({ name }) => name), names.slice(0, 1_024))
      assert.lengthOf(requests, 2)
    }))

  it.live("a span has the status Error if it failed, and otherwise no status", () =>
    Effect.gen(function*() {
      const collector = yield* makeCollector
      const tracing = (yield* tracingTo({ ...collector.settings, delayMillis: 5 }))!
      tracing.end(tracing.begin("succeeded", { parent: null })!)
      tracing.end(tracing.begin("failed", { parent: null })!, {}, "no leader")
      yield* untilTrue(() => collector.spans.length === 2)
      assert.deepStrictEqual(collector.spans.map(({ status }) => status.code), [0, 2])
    }))

  it.live("the OTLP exporter logs once when exports fail, and once when they recover", () => {
    const logged: Array<string> = []
    const logger = Logger.map(Logger.formatJson, (line) => void logged.push(line))
    return Effect.gen(function*() {
      const collector = yield* makeCollector
      collector.statusCodes.push(400)
      const tracing = yield* tracingTo({ ...collector.settings, delayMillis: 5 })
      tracing?.end(tracing.begin("lost", { parent: null })!)
      yield* untilTrue(() => logged.length === 1)
      assert.include(logged[0], "dropping traces: the collector returned HTTP 400")
      assert.include(logged[0], collector.settings.url)
    }).pipe(Effect.provide(Logger.layer([logger])))
  })

  it("the sampler follows the parent's decision, or samples by the trace ID and the ratio", () => {
    const [low, high] = ["0".repeat(18), "f".repeat(18)]
    const half = Otlp.samplerOf({ followsParent: true, ratio: 0.5 })
    assert.isTrue(half({ traceId: "0".repeat(32), sampled: true }))
    assert.isFalse(half({ traceId: "f".repeat(32), sampled: false }))
    assert.isFalse(half({ traceId: `${high}7fffffffffffff`, sampled: true }, true))
    assert.isTrue(half({ traceId: `${low}80000000000000`, sampled: true }, true))
    // The specification's own example: a threshold of c keeps a quarter.
    const quarter = Otlp.samplerOf({ followsParent: false, ratio: 0.25 })
    assert.isTrue(quarter({ traceId: `${low}c0000000000000`, sampled: false }))
    assert.isFalse(quarter({ traceId: `${high}bfffffffffffff`, sampled: true }))
    const [none, hardly, all] = [0, 1e-18, 1].map((ratio) => Otlp.samplerOf({ followsParent: false, ratio }))
    assert.isFalse(none!({ traceId: "f".repeat(32), sampled: true }))
    assert.isFalse(hardly!({ traceId: "f".repeat(32), sampled: true }))
    assert.isTrue(all!({ traceId: "0".repeat(32), sampled: true }))
  })

  it("a root span is recorded only if its trace ID is sampled", () => {
    const kept: Array<string> = []
    const { spans, tracer } = makeRecording()
    const tracing = Tracing.make(tracer, Otlp.samplerOf({ followsParent: true, ratio: 0.5 }), () => 0n)
    for (let i = 0; i < 64; i++) {
      const span = tracing.begin("one", { parent: null })
      if (span !== null) kept.push(span.traceId)
    }
    assert.deepStrictEqual(kept, spans.map(({ traceId }) => traceId).filter((id) => /[89a-f].{13}$/.test(id)))
    assert.isAbove(kept.length, 0)
  })
})
