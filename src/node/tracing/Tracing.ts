/**
 * Manual span creation: the caller supplies the start, the end and the parent of each span. Without a `Tracing` in the
 * context there are no spans, and each instrumentation point costs one null check.
 *
 * No span contains a URL, a session, an owner or a label.
 */
import { Context, Exit, Option, Tracer } from "effect"
import { Headers, HttpTraceContext } from "effect/http"

export type Attributes = Readonly<Record<string, string | number>>

export interface SpanOptions {
  /** The parent span; null for a root span. */
  readonly parent: Tracer.AnySpan | null
  readonly kind?: Tracer.SpanKind
  readonly attributes?: Attributes
  /** The start time, if the span started before this call. */
  readonly since?: bigint
}

export interface Tracing {
  /** Nanoseconds since 1970, for spans. */
  readonly now: () => bigint
  /** Starts a span. Returns null if the span is not sampled. */
  readonly begin: (name: string, options: SpanOptions) => Tracer.Span | null
  readonly end: (span: Tracer.Span, attributes?: Attributes, failure?: string) => void
}

/** The node's tracer; null if tracing is disabled. */
export const Tracing = Context.Reference<Tracing | null>("node/tracing/Tracing", { defaultValue: () => null })

/**
 * Decides whether to record a trace, given its first span in this process. `isRoot` is false if the trace started in
 * another process.
 */
export type Sampler = (span: Pick<Tracer.AnySpan, "traceId" | "sampled">, isRoot?: boolean) => boolean

export const make = (tracer: Tracer.Tracer, isSampled: Sampler, now: () => bigint): Tracing => ({
  now,
  begin: (name, { attributes = {}, kind = "internal", parent, since = now() }) => {
    // A local parent has already been through the sampler.
    if (parent?._tag === "Span" && !parent.sampled) return null
    if (parent?._tag === "ExternalSpan" && !isSampled(parent)) return null
    const span = tracer.span({
      name,
      parent: Option.fromNullishOr(parent),
      annotations: Context.empty(),
      links: [],
      startTime: since,
      kind,
      root: parent === null,
      sampled: true
    })
    // A new trace gets its id from its first span. A span that never ends is never exported.
    if (parent === null && !isSampled(span, true)) return null
    annotate(span, attributes)
    return span
  },
  end: (span, attributes = {}, failure) => {
    annotate(span, attributes)
    span.end(now(), failure === undefined ? Exit.void : Exit.fail(failure))
  }
})

const annotate = (span: Tracer.Span, attributes: Attributes): void => {
  for (const key in attributes) span.attribute(key, attributes[key])
}

/** Formats a span as a W3C Trace Context header. */
export const traceparentOf = ({ sampled, spanId, traceId }: Tracer.AnySpan): string =>
  `00-${traceId.padStart(32, "0")}-${spanId}-${sampled ? "01" : "00"}`

/** Parses a W3C Trace Context header; null if it is absent or malformed. */
export const parentOf = (traceparent: string | undefined): Tracer.ExternalSpan | null =>
  traceparent === undefined
    ? null
    : Option.getOrNull(HttpTraceContext.w3c(Headers.fromRecordUnsafe({ traceparent })))
