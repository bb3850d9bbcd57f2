/**
 * Tests the OpenTelemetry variables: what enables tracing, what each one means, and that invalid values only warn.
 */
import { assert, describe, it } from "@effect/vitest"
import { read } from "../../src/config/TraceSettings.ts"

const endpoint = { OTEL_EXPORTER_OTLP_ENDPOINT: "http://collector:4318" }

/** Reads variables that must produce no warnings. */
const settingsOf = (variables: Readonly<Record<string, string>>) => {
  const { settings, warnings } = read(variables)
  assert.deepStrictEqual(warnings, [], JSON.stringify(variables))
  return settings
}

describe("Traces", () => {
  it("tracing is off, without warnings, if no endpoint is set or it is explicitly disabled", () => {
    // Variables for other programs on the same machine.
    const others = {
      OTEL_EXPORTER_OTLP_PROTOCOL: "grpc",
      OTEL_TRACES_SAMPLER: "xray",
      OTEL_EXPORTER_OTLP_TIMEOUT: "soon",
      OTEL_EXPORTER_OTLP_HEADERS: "secret"
    }
    for (
      const variables of [
        {},
        { OTEL_EXPORTER_OTLP_ENDPOINT: "" },
        { OTEL_SERVICE_NAME: "locks" },
        others,
        { ...others, ...endpoint, OTEL_SDK_DISABLED: "True" },
        { ...others, OTEL_EXPORTER_OTLP_ENDPOINT: "collector:4317", OTEL_SDK_DISABLED: "true" },
        { ...others, ...endpoint, OTEL_TRACES_EXPORTER: "none" },
        { ...endpoint, OTEL_TRACES_EXPORTER: "console" },
        { ...endpoint, OTEL_TRACES_EXPORTER: "zipkin, console" }
      ]
    ) assert.isNull(settingsOf(variables), JSON.stringify(variables))
    assert.isNotNull(settingsOf({ ...endpoint, OTEL_TRACES_EXPORTER: "console,otlp", OTEL_SDK_DISABLED: "false" }))
  })

  it("by default all traces are sampled and sent as protobuf to /v1/traces under the endpoint", () => {
    assert.deepStrictEqual(settingsOf(endpoint), {
      url: "http://collector:4318/v1/traces",
      headers: {},
      protocol: "http/protobuf",
      compression: "none",
      timeoutMillis: 10_000,
      delayMillis: 5_000,
      serviceName: "holdfast",
      attributes: {},
      followsParent: true,
      ratio: 1
    })
  })

  it("the trace-specific OTEL_ variables override the general OTEL_ variables", () => {
    const settings = settingsOf({
      OTEL_EXPORTER_OTLP_ENDPOINT: "http://elsewhere",
      OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "https://collector/custom?x=1",
      OTEL_EXPORTER_OTLP_HEADERS: "a=common",
      OTEL_EXPORTER_OTLP_TRACES_HEADERS: "authorization=Bearer%20x%3D1, b = 2,",
      OTEL_EXPORTER_OTLP_PROTOCOL: "HTTP/JSON",
      OTEL_EXPORTER_OTLP_COMPRESSION: "gzip",
      OTEL_EXPORTER_OTLP_TIMEOUT: "250",
      OTEL_RESOURCE_ATTRIBUTES: "service.name=ignored,deployment.environment.name=prod",
      OTEL_SERVICE_NAME: "locks",
      OTEL_TRACES_SAMPLER: "traceidratio",
      OTEL_TRACES_SAMPLER_ARG: "0.25"
    })
    assert.deepStrictEqual(settings, {
      url: "https://collector/custom?x=1",
      headers: { authorization: "Bearer x=1", b: "2" },
      protocol: "http/json",
      compression: "gzip",
      timeoutMillis: 250,
      delayMillis: 5_000,
      serviceName: "locks",
      attributes: { "deployment.environment.name": "prod" },
      followsParent: false,
      ratio: 0.25
    })
    assert.strictEqual(
      settingsOf({ OTEL_EXPORTER_OTLP_ENDPOINT: "http://collector/otlp/" })?.url,
      "http://collector/otlp/v1/traces"
    )
  })

  it("an unusable endpoint disables tracing, with a warning that reveals no secret", () => {
    const invalid: ReadonlyArray<readonly [Readonly<Record<string, string>>, string]> = [
      [
        { OTEL_EXPORTER_OTLP_ENDPOINT: "collector:4318" },
        "OTEL_EXPORTER_OTLP_ENDPOINT is \"collector:4318\", which is not an http:// or https:// URL: " +
        "tracing is disabled"
      ],
      [
        { OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "https://me:hidden@collector" },
        "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT contains a user name or password, which is not supported: " +
        "tracing is disabled. Put credentials in OTEL_EXPORTER_OTLP_HEADERS"
      ],
      [
        { ...endpoint, OTEL_EXPORTER_OTLP_PROTOCOL: "grpc" },
        "OTEL_EXPORTER_OTLP_PROTOCOL is \"grpc\", which Holdfast does not support: tracing is disabled. Set " +
        "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/protobuf and OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"
      ]
    ]
    for (const [variables, warning] of invalid) {
      assert.deepStrictEqual(read(variables), { settings: null, warnings: [warning] })
    }
  })

  it("an invalid OTEL_ variable is ignored with a warning", () => {
    const { settings, warnings } = read({
      ...endpoint,
      OTEL_EXPORTER_OTLP_PROTOCOL: "carrier/pigeon",
      OTEL_EXPORTER_OTLP_HEADERS: "a=1,secret",
      OTEL_EXPORTER_OTLP_TIMEOUT: "-1",
      OTEL_BSP_SCHEDULE_DELAY: "5s",
      OTEL_TRACES_SAMPLER: "jaeger_remote",
      OTEL_TRACES_SAMPLER_ARG: "endpoint=http://localhost:14250"
    })
    assert.deepStrictEqual(settings, read(endpoint).settings)
    assert.deepStrictEqual(warnings, [
      "OTEL_TRACES_SAMPLER is \"jaeger_remote\", and is ignored: it must be one of: always_on, always_off, " +
      "traceidratio, parentbased_always_on, parentbased_always_off, parentbased_traceidratio",
      "OTEL_EXPORTER_OTLP_HEADERS is ignored: it must be pairs, as in key=value,key=value",
      "OTEL_EXPORTER_OTLP_PROTOCOL is \"carrier/pigeon\", and is ignored: it must be one of: http/protobuf, http/json",
      "OTEL_EXPORTER_OTLP_TIMEOUT is \"-1\", and is ignored: it must be whole milliseconds, from 0 to 2147483647",
      "OTEL_BSP_SCHEDULE_DELAY is \"5s\", and is ignored: it must be whole milliseconds, from 0 to 2147483647"
    ])
    const ratio = read({ ...endpoint, OTEL_TRACES_SAMPLER: "traceidratio", OTEL_TRACES_SAMPLER_ARG: "10%" })
    assert.strictEqual(ratio.settings?.ratio, 1)
    assert.deepStrictEqual(ratio.warnings, [
      "OTEL_TRACES_SAMPLER_ARG is \"10%\", and is ignored: it must be a number from 0 to 1"
    ])
  })

  it("an export timeout of 0 means no timeout", () => {
    const settings = settingsOf({ ...endpoint, OTEL_EXPORTER_OTLP_TIMEOUT: "0", OTEL_BSP_SCHEDULE_DELAY: "0" })
    assert.deepStrictEqual([settings?.timeoutMillis, settings?.delayMillis], [2_147_483_647, 1])
  })
})
