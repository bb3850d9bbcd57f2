/**
 * `holdfast watch`: prints one line per lock event until it is interrupted. If its node fails, it prints a warning and
 * resumes on the next node.
 */
import { Console, Effect, Option } from "effect"
import { Command } from "effect/cli"
import { watchEvents, type WatchUpdate } from "../../client/RpcWatch.ts"
import { prefixArgument } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag, resolveNodes } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { localTimeOf } from "../output/LocalTime.ts"
import { warn } from "../output/Print.ts"
import { readerKeepsUp, untilReaderGone } from "../output/Stdout.ts"
import { type Color, type Style, styleFor } from "../output/Style.ts"
import { whoOf } from "../output/Table.ts"
import { harmless, harmlessJson } from "../output/TerminalEscape.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  prefix: prefixArgument
}

export const watch = Command.make(
  "watch",
  flags,
  ({ json, nodes, prefix }) =>
    Effect.gen(function*() {
      const style = styleFor(process.stdout)
      const events = watchEvents({
        nodes: yield* resolveNodes(nodes, process.env),
        prefix: Option.getOrElse(prefix, () => ""),
        onUpdate: (watched) => Effect.andThen(json ? tellScript(watched) : tellPeople(watched, style), readerKeepsUp)
      })
      yield* Effect.raceFirst(events, untilReaderGone)
    })
).pipe(Command.withDescription("Stream lock events"))

const tellPeople = (watched: WatchUpdate, style: Style): Effect.Effect<void> => {
  switch (watched.event) {
    case "at":
      return Effect.void
    case "watching":
      return warn(`watching ${watched.address}`)
    case "lost":
      return warn(`${watched.message}; retrying`)
    case "cut-off":
      return warn(cutOffWords[watched.data.reason] ?? watched.data.reason)
    default: {
      const [color, words] = wordsOf(watched)
      const place = `${watched.id.padEnd(10)} ${timeOf(watched).padEnd(19)}`
      return Console.log(`${style("dim", place)}  ${style(color, watched.event.padEnd(8))} ${harmless(words)}`)
    }
  }
}

/** One JSON line per event: the data of `GET /v1/events`, with the event's ID and name. */
const tellScript = (watched: WatchUpdate): Effect.Effect<void> => {
  if (watched.event === "watching") return Effect.void
  if (watched.event === "lost") return warn(`${watched.message}; retrying`)
  return Console.log(harmlessJson({ id: watched.id, event: watched.event, ...watched.data }))
}

type Shown = Exclude<WatchUpdate, { readonly event: "at" | "cut-off" | "watching" | "lost" }>

/** The leader's timestamp. `leader` and `gap` events have none. */
const timeOf = ({ data }: Shown): string => "at" in data && data.at !== undefined ? localTimeOf(data.at) : "-"

const wordsOf = ({ data, event }: Shown): readonly [Color, string] => {
  switch (event) {
    case "granted":
      return ["green", `${nameOf(data)}  token ${data.token}${after("waited", data.waitedMs)}${waiting(data)}`]
    case "released":
      return [
        "cyan",
        `${nameOf(data)}  token ${data.token}${after("held", data.heldMs)}${because(data)}${waiting(data)}`
      ]
    case "expired":
      return [
        "red",
        `${nameOf(data)}  token ${data.token}${after("held", data.heldMs)}${because(data)}${waiting(data)}`
      ]
    case "notice": {
      const why = data.reason === undefined ? "" : `: ${data.reason}`
      const wants = `${data.by || "another client"} is force-releasing it in ${duration(data.endsInMs)}${why}`
      return ["yellow", `${nameOf(data)}  token ${data.token}  ${wants}`]
    }
    case "queued":
      return ["yellow", `${nameOf(data)}${waiting(data)}`]
    case "left":
      return ["yellow", `${nameOf(data)}${after("waited", data.waitedMs)}${because(data)}${waiting(data)}`]
    case "leader":
      return ["magenta", `${data.leaderId ?? "an earlier node"} is the leader in term ${data.term}`]
    case "gap":
      return ["red", `missed events after ${data.after}: ${gapWords[data.reason] ?? data.reason}`]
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
}

const nameOf = (claim: Claim): string => `${claim.name}  ${whoOf(claim)}${claim.mode === "shared" ? "  shared" : ""}`

const after = (what: string, millis: number): string => `  ${what} ${duration(millis)}`

const because = ({ reason }: { readonly reason: string }): string => reason === "released" ? "" : `  ${reason}`

const waiting = ({ queueLength }: { readonly queueLength: number }): string =>
  queueLength === 0 ? "" : `  ${queueLength} waiting`

const gapWords = {
  forgotten: "the node no longer retains them",
  snapshot: "the node fell behind and caught up from a snapshot",
  unknown: "the node has not reached that event; it may belong to another cluster"
} as const

const cutOffWords = { "too-slow": "this reader was too slow; resuming", stopping: "the node is stopping" } as const
