/**
 * Configures logging. Logs go to stderr, so that stdout contains only a command's result. By default a terminal gets
 * one short line per event, and anything else gets JSON.
 */
import { Cause, Effect, Formatter, Layer, Logger, References, Stdio } from "effect"
import type { Logging } from "../../config/NodeConfig.ts"
import * as LogBacklog from "./LogBacklog.ts"
import { type Style, styleFor } from "./Style.ts"
import { escapeForTerminal } from "./TerminalEscape.ts"

/** Resolves the log format `auto` to `pretty` on a terminal, and to `json` otherwise. */
export const resolveFormat = Effect.fnUntraced(function*({ format }: Logging) {
  const { stderrIsTerminal } = yield* Stdio.Stdio
  if (format !== "auto") return format
  return (yield* stderrIsTerminal) ? "pretty" as const : "json" as const
})

export const layer = (logging: Logging): Layer.Layer<never, never, Stdio.Stdio> =>
  Layer.unwrap(Effect.map(resolveFormat(logging), (format) => {
    const logger = format === "pretty" ? prettyLogger(styleFor(process.stderr)) : Logger.formatJson
    return Layer.provideMerge(
      LogBacklog.layer(Logger.withConsoleError(logger), process.stderr),
      Layer.succeed(References.MinimumLogLevel, minimumLevels[logging.level])
    )
  }))

const minimumLevels = {
  trace: "Trace",
  debug: "Debug",
  info: "Info",
  warn: "Warn",
  error: "Error",
  none: "None"
} as const

/**
 * Formats an event as time, level, message and annotations. Untrusted text, such as a lock name or a peer's message, is
 * escaped so that it cannot move the cursor or forge a line.
 */
export const prettyLogger = (style: Style): Logger.Logger<unknown, string> =>
  Logger.make(({ cause, date, fiber, logLevel, message }) => {
    const parts = (Array.isArray(message) ? message : [message]).map(textOf)
    const annotations = Object.entries(fiber.getRef(References.CurrentLogAnnotations))
      // The node ID is redundant: a terminal shows a single node, or `dev` prefixes each line with the ID.
      .filter(([name]) => name !== "node")
      .map(([name, value]) => style("dim", `${escapeForTerminal(name)}=${textOf(value)}`))
    const level = style(colors[logLevel] ?? "red", logLevel.toUpperCase().padEnd(5))
    const line = [style("dim", timeOf(date)), level, ...parts, ...annotations].join(" ")
    return cause.reasons.length === 0 ? line : `${line}\n${indented(Cause.pretty(cause))}`
  })

const colors: { readonly [Level in string]?: "blue" | "gray" | "green" | "yellow" } = {
  Trace: "gray",
  Debug: "blue",
  Info: "green",
  Warn: "yellow"
}

const pad = (value: number, width: number) => String(value).padStart(width, "0")

const timeOf = (date: Date): string =>
  `${pad(date.getHours(), 2)}:${pad(date.getMinutes(), 2)}:${pad(date.getSeconds(), 2)}.${
    pad(date.getMilliseconds(), 3)
  }`

const textOf = (value: unknown): string =>
  escapeForTerminal(typeof value === "string" ? value : Formatter.formatJson(value))

const indented = (text: string): string => text.split("\n").map((line) => `    ${escapeForTerminal(line)}`).join("\n")
