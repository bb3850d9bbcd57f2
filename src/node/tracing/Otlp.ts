/**
 * Exports spans to an OpenTelemetry collector over OTLP/HTTP, in batches and in the background. If the collector is
 * slow or down, spans are dropped with a warning. No request is delayed, and the buffered data is bounded.
 */
import { Clock, ConfigProvider, Effect, Layer, type Scope, type Tracer } from "effect"
import { FetchHttpClient, HttpClient, HttpClientError, type HttpClientRequest } from "effect/http"
import { OtlpExporter, OtlpSerialization, OtlpTracer } from "effect/observability"
import { version } from "../../config/ReleaseVersion.ts"
import type { TraceSettings } from "../../config/TraceSettings.ts"
import * as Tracing from "./Tracing.ts"

/** How long a stopping node waits for its last spans to be accepted. */
const flushMillisMax = 1_000

/** The maximum number of spans per request. */
const batchMax = 512

/** The maximum number of batches in flight. Further batches are dropped. */
const inFlightMax = 8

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

export const makeTracer = (
  settings: TraceSettings,
  instance: string
): Effect.Effect<Tracer.Tracer, never, Scope.Scope> =>
  OtlpTracer.make({
    url: settings.url,
    headers: settings.headers,
    compression: settings.compression,
    exportInterval: settings.delayMillis,
    // Encoding a batch blocks the node. OpenTelemetry's default size keeps that to some milliseconds.
    maxBatchSize: batchMax,
    shutdownTimeout: flushMillisMax,
    resource: {
      serviceName: settings.serviceName,
      serviceVersion: version,
      attributes: { "service.instance.id": instance, ...settings.attributes }
    }
  }).pipe(
    Effect.provide([
      settings.protocol === "http/json" ? OtlpSerialization.layerJson : OtlpSerialization.layerProtobuf,
      Layer.provide(bounded(settings), FetchHttpClient.layer),
      OtlpExporter.layerFlusher
    ]),
    // Otherwise the tracer would read some environment variables again, with different rules.
    Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromUnknown({}))
  )

/** Limits the requests in flight. Logs once when exports start to fail, and once when they recover. */
const bounded = ({ timeoutMillis, url }: TraceSettings) =>
  Layer.effect(
    HttpClient.HttpClient,
    Effect.map(HttpClient.HttpClient, (client) => {
      let inFlight = 0
      const report = makeStatusLog(url)
      return HttpClient.transform(client, (response, request) =>
        Effect.suspend(() => {
          if (inFlight >= inFlightMax) return Effect.andThen(report("is too slow"), nonRetryable(request))
          inFlight += 1
          return response.pipe(
            Effect.tapError(() => report("cannot be reached")),
            Effect.tap(({ status }) => report(status < 300 ? null : `returned HTTP ${status}`)),
            Effect.timeoutOrElse({
              duration: timeoutMillis,
              orElse: () => Effect.andThen(report("timed out"), nonRetryable(request))
            }),
            Effect.ensuring(Effect.sync(() => (inFlight -= 1)))
          )
        }))
    })
  )

/** Returns a function that logs when exports start to fail or recover. Its argument is null after a success. */
const makeStatusLog = (endpoint: string) => {
  let isFailing = false
  return (failure: string | null) =>
    Effect.suspend(() => {
      if (isFailing === (failure !== null)) return Effect.void
      isFailing = failure !== null
      return isFailing
        ? Effect.logWarning(`dropping traces: the collector ${failure}`)
        : Effect.logInfo("trace export has resumed")
    }).pipe(Effect.annotateLogs({ endpoint }))
}

/** An error that makes the exporter drop the batch. The exporter retries all other errors. */
const nonRetryable = (request: HttpClientRequest.HttpClientRequest) =>
  new HttpClientError.HttpClientError({ reason: new HttpClientError.EncodeError({ request }) })
