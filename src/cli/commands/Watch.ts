/**
 * `holdfast watch`: prints one line per lock event until it is interrupted. If its node fails, it prints a warning and
 * resumes on the next node.
 */
import { Console, Effect, Option } from "effect"
import { Command } from "effect/cli"
import { watchEvents, type WatchUpdate } from "../../client/RpcWatch.ts"
import { prefixArgument, warnOfWildcard } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag, resolveNodes } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { localTimeOf } from "../output/LocalTime.ts"
import { warn } from "../output/Print.ts"
import { awaitDrain, failOnClosedPipe } from "../output/Stdout.ts"
import { type Color, type Style, styleFor } from "../output/Style.ts"
import { clientName } from "../output/Table.ts"
import { escapeForTerminal, terminalSafeJson } from "../output/TerminalEscape.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  prefix: prefixArgument
}

export const watch = Command.make(
  "watch",
  flags,
  ({ json, nodes, prefix: given }) =>
    Effect.gen(function*() {
      const style = styleFor(process.stdout)
      const prefix = Option.getOrElse(given, () => "")
      yield* warnOfWildcard(prefix)
      const events = watchEvents({
        nodes: yield* resolveNodes(nodes, process.env),
        prefix,
        onUpdate: (update) => Effect.andThen(json ? printJson(update) : printText(update, style), awaitDrain)
      })
      return yield* Effect.raceFirst(events, failOnClosedPipe)
    })
).pipe(Command.withDescription("Stream lock events"))

const printText = (update: WatchUpdate, style: Style): Effect.Effect<void> => {
  switch (update.event) {
    case "at":
      return Effect.void
    case "watching":
      return warn(`watching ${update.address}`)
    case "lost":
      return warn(`${update.message}; retrying`)
    case "cut-off":
      return warn(cutOffReasons[update.data.reason] ?? update.data.reason)
    default: {
      const [color, description] = describe(update)
      const place = `${update.id.padEnd(10)} ${timeOf(update).padEnd(19)}`
      return Console.log(
        `${style("dim", place)}  ${style(color, update.event.padEnd(8))} ${escapeForTerminal(description)}`
      )
    }
  }
}

/** Prints an event as one JSON line, with its ID, its name and the same data as in `GET /v1/events`. */
const printJson = (update: WatchUpdate): Effect.Effect<void> => {
  if (update.event === "watching") return Effect.void
  if (update.event === "lost") return warn(`${update.message}; retrying`)
  return Console.log(terminalSafeJson({ id: update.id, event: update.event, ...update.data }))
}

type Shown = Exclude<WatchUpdate, { readonly event: "at" | "cut-off" | "watching" | "lost" }>

/** Formats the time at which the leader recorded an event. `leader` and `gap` events have no timestamp. */
const timeOf = ({ data }: Shown): string => "at" in data && data.at !== undefined ? localTimeOf(data.at) : "-"

const describe = ({ data, event }: Shown): readonly [Color, string] => {
  switch (event) {
    case "granted":
      return ["green", `${nameOf(data)}  token ${data.token}${after("waited", data.waitedMs)}${waiting(data)}`]
    case "released":
      return [
        "cyan",
        `${nameOf(data)}  token ${data.token}${after("held", data.heldMs)}${outcome(data)}${waiting(data)}`
      ]
    case "expired":
      return [
        "red",
        `${nameOf(data)}  token ${data.token}${after("held", data.heldMs)}${outcome(data)}${waiting(data)}`
      ]
    case "notice": {
      const why = data.reason === undefined ? "" : `: ${data.reason}`
      const notice = `${data.by || "another client"} is force-releasing it in ${duration(data.endsInMs)}${why}`
      return ["yellow", `${nameOf(data)}  token ${data.token}  ${notice}`]
    }
    case "queued":
      return ["yellow", `${nameOf(data)}${waiting(data)}`]
    case "left":
      return ["yellow", `${nameOf(data)}${after("waited", data.waitedMs)}${because(data)}${waiting(data)}`]
    case "leader":
      return ["magenta", `${data.leaderId ?? "an earlier node"} is the leader in term ${data.term}`]
    case "gap":
      return ["red", `missed events after ${data.after}: ${gapReasons[data.reason] ?? data.reason}`]
    default:
      // An event type added by a later release.
      return ["white", JSON.stringify(data)]
  }
}

interface Claim {
  readonly name: string
  readonly label: string
  readonly owner: string
  readonly mode: string
  readonly runKey?: string
}

const nameOf = (claim: Claim): string =>
  `${claim.name}  ${clientName(claim)}${claim.mode === "shared" ? "  shared" : ""}${keyOf(claim)}`

const keyOf = ({ runKey }: Claim): string => runKey === undefined ? "" : `  key ${JSON.stringify(runKey)}`

const after = (what: string, millis: number): string => `  ${what} ${duration(millis)}`

const because = ({ reason }: { readonly reason: string }): string => reason === "released" ? "" : `  ${reason}`

const outcome = (end: { readonly reason: string; readonly completed?: boolean }): string =>
  because(end) + (end.completed === undefined ? "" : end.completed ? "  completed" : "  not completed")

const waiting = ({ queueLength }: { readonly queueLength: number }): string =>
  queueLength === 0 ? "" : `  ${queueLength} waiting`

const gapReasons = {
  forgotten: "the node no longer retains them",
  snapshot: "the node fell behind and caught up from a snapshot",
  unknown: "the node has not reached that event; it may belong to another cluster"
} as const

const cutOffReasons = {
  "too-slow": "this reader was too slow; resuming",
  stopping: "the node is stopping or has a stale state"
} as const
