/**
 * Traces a command if the OpenTelemetry variables configure a collector. Its spans are children of the span in
 * `TRACEPARENT`. Without those variables, the tracing code is not loaded.
 */
import { Effect, Option, Tracer } from "effect"
import { hostname } from "node:os"
import type { Sampler } from "../../node/tracing/Tracing.ts"
import { warn } from "../output/Print.ts"

export const traced = Effect.fnUntraced(function*<A, E, R>(use: Effect.Effect<A, E, R>) {
  if (!Object.keys(process.env).some((name) => name.startsWith("OTEL_"))) return yield* use
  const TraceSettings = yield* Effect.promise(() => import("../../config/TraceSettings.ts"))
  const { settings, warnings } = TraceSettings.read(process.env)
  for (const warning of warnings) yield* warn(warning)
  if (settings === null) return yield* use
  const Otlp = yield* Effect.promise(() => import("../../node/tracing/Otlp.ts"))
  const { parentOf } = yield* Effect.promise(() => import("../../node/tracing/Tracing.ts"))
  const parent = parentOf(process.env["TRACEPARENT"])
  const isSampled = Otlp.samplerOf(settings)
  const tracer = yield* Otlp.makeTracer(settings, `${hostname()}/${process.pid}`)
  // Child spans inherit the sampling decision. The node receives it too, and so does not start its own trace.
  const under = parent === null
    ? use
    : Effect.withParentSpan(use, Tracer.externalSpan({ ...parent, sampled: isSampled(parent) }))
  return yield* Effect.provideService(under, Tracer.Tracer, sampling(tracer, isSampled))
}, Effect.scoped)

/** Applies the sampler to root spans. */
const sampling = (tracer: Tracer.Tracer, isSampled: Sampler): Tracer.Tracer => ({
  ...tracer,
  span: (options) => {
    const span = tracer.span(options)
    const isKept = Option.isSome(options.parent) || isSampled(span, true)
    return isKept ? span : tracer.span({ ...options, sampled: false })
  }
})
