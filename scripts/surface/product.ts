/**
 * Lists the public names that are available as runtime values. No other module of this generator imports the source.
 */
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Console, Effect, Layer } from "effect"
import { OpenApi } from "effect/http-api"
import { problems } from "../../src/api/Problems.ts"
import * as ExitCodes from "../../src/cli/ExitCodes.ts"
import * as Logging from "../../src/cli/output/LogOutput.ts"
import { flagName, variableName } from "../../src/config/SettingDefinition.ts"
import * as Settings from "../../src/config/Settings.ts"
import * as TraceSettings from "../../src/config/TraceSettings.ts"
import { Api } from "../../src/index.ts"
import { commandNames, noResponseNames, responseNames } from "../../src/node/tracing/SpanAttributeValues.ts"
import { operationNames, permissionNames, problemNames } from "../../src/server/AuditAndMetricLabels.ts"

export const openApi = (): object => OpenApi.fromApi(Api)

export const problemTypes = (): ReadonlyArray<string> =>
  Object.entries(problems).map(([slug, { status }]) => `problem ${slug}: ${status}`)

export const exitCodes = (): ReadonlyArray<string> => Object.values(ExitCodes).map((code) => `exit code ${code}`)

export const settings = (): ReadonlyArray<string> =>
  Object.values(Settings.settings).flatMap(({ allowed, fallback, key }) => [
    `setting ${key}: --${flagName(key)} ${variableName(key)}`,
    `setting ${key} default: ${JSON.stringify(fallback)}`,
    ...(/^one of (.*)/.exec(allowed)?.[1]?.split(", ") ?? []).map((choice) => `setting ${key} choice: ${choice}`)
  ])

/** Finds the tracing environment variables by observing which are read, because their names are computed. */
export const tracingVariables = (): ReadonlyArray<string> => {
  const entries: Array<string> = []
  const get = (_: object, name: string) => {
    entries.push(`variable ${name}`)
    return name === "OTEL_EXPORTER_OTLP_ENDPOINT" ? "http://127.0.0.1:4318" : undefined
  }
  TraceSettings.read(new Proxy({}, { get }))
  return entries
}

/** The top-level keys of a JSON log line, which come from Effect's logger. */
export const logLineKeys = async (): Promise<ReadonlyArray<string>> => {
  const lines: Array<string> = []
  const logging = Layer.provide(Logging.layer({ format: "json", level: "info" }), NodeServices.layer)
  const capture = { ...console, error: (line: string) => void lines.push(line) }
  await Effect.runPromise(Effect.log("").pipe(Effect.provide(logging), Effect.provideService(Console.Console, capture)))
  return Object.keys(JSON.parse(lines.join(""))).map((key) => `log line key ${key}`)
}

/** The public name of an internal operation name, if it is one. */
export const publicOperationName = (name: string): string | undefined =>
  new Map(Object.entries(operationNames)).get(name)

export const publicNames = (): ReadonlyArray<string> =>
  Object.entries({
    "operation": operationNames,
    "permission": permissionNames,
    "span command": commandNames,
    "span outcome": { ...responseNames, ...noResponseNames, ...problemNames }
  }).flatMap(([kind, table]) => Object.values(table).map((name) => `${kind}: ${name}`))
