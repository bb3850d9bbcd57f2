/**
 * Exports spans to an OpenTelemetry collector over OTLP/HTTP, in batches and in the background. If the collector is
 * slow or down, spans are dropped with a warning. No request is delayed, and the buffered data is bounded.
 */
import { Clock, ConfigProvider, Effect, Layer, References, type Scope, type Tracer } from "effect"
import { FetchHttpClient } from "effect/http"
import { OtlpExporter, OtlpSerialization, OtlpTracer } from "effect/observability"
import { version } from "../../config/ReleaseVersion.ts"
import type { TraceSettings } from "../../config/TraceSettings.ts"
import * as CollectorClient from "./CollectorClient.ts"
import * as Tracing from "./Tracing.ts"

/** How long a stopping node waits for its last spans to be accepted. */
const flushMillisMax = 1_000

/** The maximum number of spans per request. */
const batchMax = 512

/** The maximum number of batches that are in flight or waiting for a retry. Four more can be queued. */
export const batchesMax = 8

/**
 * Enables tracing for the lifetime of the layer, unless `settings` is null. `instance` identifies this process within
 * its service.
 */
export const layer = (settings: TraceSettings | null, instance: string): Layer.Layer<never> =>
  settings === null ? Layer.empty : Layer.effect(Tracing.Tracing, make(settings, instance))

const make = Effect.fnUntraced(function*(settings: TraceSettings, instance: string) {
  const clock = yield* Clock.Clock
  const tracer = yield* makeTracer(settings, instance)
  return Tracing.make(tracer, samplerOf(settings), () => clock.currentTimeNanosUnsafe())
})

/**
 * Implements the standard OpenTelemetry samplers. The trace ID is compared with the sampling threshold defined in the
 * specification ("TraceState Handling"). Programs with the same sampling ratio therefore keep the same traces, and a
 * program with a higher ratio keeps a superset.
 */
export const samplerOf = (
  { followsParent, ratio }: Pick<TraceSettings, "followsParent" | "ratio">
): Tracing.Sampler => {
  const threshold = thresholdOf(ratio)
  return ({ sampled, traceId }, isRoot = false) => followsParent && !isRoot ? sampled : traceId.slice(-14) >= threshold
}

/** Returns the sampling threshold for the last 56 bits of a trace ID. The comparison uses hexadecimal strings. */
const thresholdOf = (ratio: number): string => {
  const digits = BigInt(Math.round((1 - ratio) * 2 ** 56)).toString(16).padStart(14, "0")
  return digits.length > 14 ? neverSampled : digits
}

/** A threshold that samples no trace, because it sorts after every hexadecimal digit. */
const neverSampled = "g"

export const makeTracer = Effect.fnUntraced(function*(
  settings: TraceSettings,
  instance: string
): Effect.fn.Return<Tracer.Tracer, never, Scope.Scope> {
  const report = yield* CollectorClient.makeStatusLog(settings.url)
  return yield* OtlpTracer.make({
    url: settings.url,
    headers: settings.headers,
    compression: settings.compression,
    exportInterval: settings.delayMillis,
    // Encoding a batch blocks the node. OpenTelemetry's default size keeps that to some milliseconds.
    maxBatchSize: batchMax,
    concurrency: batchesMax,
    maxQueueSize: 4 * batchMax,
    onDrop: () => report("is too slow"),
    shutdownTimeout: flushMillisMax,
    resource: {
      serviceName: settings.serviceName,
      serviceVersion: version,
      attributes: { "service.instance.id": instance, ...settings.attributes }
    }
  }).pipe(
    Effect.provide([
      settings.protocol === "http/json" ? OtlpSerialization.layerJson : OtlpSerialization.layerProtobuf,
      Layer.provide(CollectorClient.layer(settings, report), FetchHttpClient.layer),
      OtlpExporter.layerFlusher
    ]),
    // Otherwise the tracer would read some environment variables again, with different rules.
    Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromUnknown({})),
    // The exporter's own warnings would repeat those of `report` every minute.
    Effect.provideService(References.MinimumLogLevel, "Error")
  )
})
