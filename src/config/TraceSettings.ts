/**
 * Reads the trace exporter's configuration from the OpenTelemetry environment variables. These variables are often set
 * for other programs, so an invalid value never stops a node or a command. It is ignored with a warning, as the
 * OpenTelemetry Environment Variable Specification requires for Boolean, Numeric and Enum values.
 */
import { shown } from "./SettingsError.ts"

export interface TraceSettings {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly protocol: "http/protobuf" | "http/json"
  readonly compression: "gzip" | "none"
  /** The timeout for the collector's response. */
  readonly timeoutMillis: number
  /** How long spans are batched before they are exported. */
  readonly delayMillis: number
  readonly serviceName: string
  readonly attributes: Readonly<Record<string, string>>
  /** Whether a trace from another process follows that process's sampling decision. */
  readonly followsParent: boolean
  /** The sampling ratio for traces that start here, from 0 to 1. */
  readonly ratio: number
}

type Variables = Readonly<Record<string, string | undefined>>

export interface ParsedTraceSettings {
  /** The exporter's settings, or null if tracing is disabled. */
  readonly settings: TraceSettings | null
  /** One warning for each ignored value. Empty if tracing is turned off or no endpoint is set. */
  readonly warnings: ReadonlyArray<string>
}

export const read = (variables: Variables): ParsedTraceSettings => {
  const reader = new VariableReader(variables)
  const settings = reader.isOff() ? null : settingsOf(reader)
  return { settings, warnings: reader.warnings }
}

const settingsOf = (reader: VariableReader): TraceSettings | null => {
  const url = reader.url()
  if (url === null || !reader.usesHttp()) return null
  const { "service.name": name, ...attributes } = reader.pairs(["OTEL_RESOURCE_ATTRIBUTES"])
  const sampler = reader.oneOf(["OTEL_TRACES_SAMPLER"], samplers) ?? "parentbased_always_on"
  return {
    url,
    headers: reader.pairs(ofTraces("HEADERS")),
    protocol: reader.oneOf(ofTraces("PROTOCOL"), ["http/protobuf", "http/json"]) ?? "http/protobuf",
    compression: reader.oneOf(ofTraces("COMPRESSION"), ["none", "gzip"]) ?? "none",
    // A timeout of 0 means no limit.
    timeoutMillis: (reader.integer(ofTraces("TIMEOUT")) ?? 10_000) || millisMax,
    delayMillis: Math.max(1, reader.integer(["OTEL_BSP_SCHEDULE_DELAY"]) ?? 5_000),
    serviceName: reader.value("OTEL_SERVICE_NAME") ?? name ?? "holdfast",
    attributes,
    followsParent: sampler.startsWith("parentbased"),
    ratio: ratioOf(sampler, reader)
  }
}

/** The longest delay that a Node timer supports. */
const millisMax = 2_147_483_647

const samplers = [
  "always_on",
  "always_off",
  "traceidratio",
  "parentbased_always_on",
  "parentbased_always_off",
  "parentbased_traceidratio"
] as const

const ratioOf = (sampler: typeof samplers[number], reader: VariableReader): number => {
  if (sampler.endsWith("ratio")) return reader.ratio("OTEL_TRACES_SAMPLER_ARG") ?? 1
  return sampler.endsWith("on") ? 1 : 0
}

/** Standard exporters that Holdfast does not implement. If only these are selected, no spans are exported. */
const otherExporters = new Set(["none", "console", "logging", "zipkin", "jaeger"])

/** Returns the names of an OTLP variable in order of precedence: the trace-specific name, then the general name. */
const ofTraces = (name: string) => [`OTEL_EXPORTER_OTLP_TRACES_${name}`, `OTEL_EXPORTER_OTLP_${name}`]

class VariableReader {
  readonly warnings: Array<string> = []
  readonly #variables: Variables

  constructor(variables: Variables) {
    this.#variables = variables
  }

  /** Returns a variable's trimmed value, or null if it is unset or empty. */
  value(name: string): string | null {
    return this.#variables[name]?.trim() || null
  }

  isOff(): boolean {
    if (this.value("OTEL_SDK_DISABLED")?.toLowerCase() === "true") return true
    const exporters = this.value("OTEL_TRACES_EXPORTER")?.toLowerCase().split(",").map((name) => name.trim()) ?? []
    return exporters.length > 0 && exporters.every((name) => otherExporters.has(name))
  }

  /**
   * Returns the collector URL: the trace-specific endpoint as is, or the general endpoint with `/v1/traces` appended.
   */
  url(): string | null {
    const [own, common] = ofTraces("ENDPOINT") as [string, string]
    const name = this.value(own) === null ? common : own
    const value = this.value(name)
    if (value === null) return null
    const url = URL.parse(value)
    if (url?.protocol !== "http:" && url?.protocol !== "https:") {
      return this.#warn(`${name} is ${shown(value)}, which is not an http:// or https:// URL: tracing is disabled`)
    }
    // The value contains a secret, so it is not shown.
    if (url.username !== "" || url.password !== "") {
      return this.#warn(
        `${name} contains a user name or password, which is not supported: tracing is disabled. Put ` +
          "credentials in OTEL_EXPORTER_OTLP_HEADERS"
      )
    }
    if (name === common) url.pathname = `${url.pathname.replace(/\/$/, "")}/v1/traces`
    return url.href
  }

  /**
   * Returns false, with a warning, if the configured protocol is gRPC. A gRPC endpoint does not accept OTLP over HTTP.
   */
  usesHttp(): boolean {
    const [name, value] = this.#first(ofTraces("PROTOCOL"))
    if (value?.toLowerCase() !== "grpc") return true
    this.#warn(
      `${name} is "grpc", which Holdfast does not support: tracing is disabled. Set ` +
        "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/protobuf and OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"
    )
    return false
  }

  oneOf<A extends string>(names: ReadonlyArray<string>, allowed: ReadonlyArray<A>): A | null {
    const [name, value] = this.#first(names)
    if (value === null) return null
    return allowed.find((one) => one === value.toLowerCase()) ??
      this.#ignore(name, value, `one of: ${allowed.join(", ")}`)
  }

  integer(names: ReadonlyArray<string>): number | null {
    const [name, value] = this.#first(names)
    if (value === null) return null
    const isValid = /^\d+$/.test(value) && Number(value) <= millisMax
    return isValid ? Number(value) : this.#ignore(name, value, `whole milliseconds, from 0 to ${millisMax}`)
  }

  ratio(name: string): number | null {
    const value = this.value(name)
    if (value === null) return null
    const number = Number(value)
    return number >= 0 && number <= 1 ? number : this.#ignore(name, value, "a number from 0 to 1")
  }

  /** Parses a list of percent-encoded `key=value` pairs. If any pair is invalid, the whole list is ignored. */
  pairs(names: ReadonlyArray<string>): Readonly<Record<string, string>> {
    const [name, value] = this.#first(names)
    const pairs: Record<string, string> = {}
    for (const pair of value?.split(",") ?? []) {
      if (pair.trim() === "") continue
      const [, key, text] = /^\s*([^=\s]+)\s*=\s*(.*?)\s*$/.exec(pair) ?? []
      const plain = text === undefined ? null : decoded(text)
      if (key === undefined || plain === null) {
        // The invalid part may be a credential, so it is not shown.
        this.#warn(`${name} is ignored: it must be pairs, as in key=value,key=value`)
        return {}
      }
      pairs[key] = plain
    }
    return pairs
  }

  #first(names: ReadonlyArray<string>): readonly [name: string, value: string | null] {
    const name = names.find((one) => this.value(one) !== null) ?? names[0]!
    return [name, this.value(name)]
  }

  #ignore(name: string, value: string, allowed: string): null {
    return this.#warn(`${name} is ${shown(value)}, and is ignored: it must be ${allowed}`)
  }

  #warn(message: string): null {
    this.warnings.push(message)
    return null
  }
}

const decoded = (text: string): string | null => {
  try {
    return decodeURIComponent(text)
  } catch {
    return null
  }
}
