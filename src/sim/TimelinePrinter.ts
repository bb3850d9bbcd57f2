/**
 * Prints a run as a timeline: the time, the term, the state of each node, and the event. Long series of grants are
 * summarized so that they do not hide other events.
 */
import type { EventKind } from "./SimRecorder.ts"

export type Color = "bold" | "dim" | "red" | "green" | "yellow" | "magenta" | "cyan" | "blue"

/** Colors a string, or returns it unchanged. */
export type Paint = (color: Color, text: string) => string

type NodeStatus = "leader" | "follower" | "down" | "paused"

const symbols: Readonly<Record<NodeStatus, readonly [string, Color]>> = {
  leader: ["●", "green"],
  follower: ["·", "dim"],
  down: ["×", "red"],
  paused: ["‖", "yellow"]
}

const colors: Readonly<Record<EventKind, Color>> = {
  start: "blue",
  crash: "red",
  wipe: "red",
  pause: "yellow",
  disk: "yellow",
  clock: "yellow",
  cut: "magenta",
  heal: "blue",
  lead: "green",
  depose: "yellow",
  members: "cyan",
  snapshot: "dim",
  session: "dim",
  grant: "cyan",
  release: "dim",
  lost: "magenta",
  notice: "yellow",
  deadlock: "yellow",
  client: "dim",
  violation: "red"
}

/** Frequent events get their own lines for a short time after any other event, and are summarized otherwise. */
const frequentKinds: ReadonlySet<EventKind> = new Set(["session", "grant", "release", "client", "snapshot", "lost"])

export class Timeline {
  readonly #paint: Paint
  readonly #print: (line: string) => void
  readonly #nodes: Array<NodeStatus>
  readonly #pausedUntil: Array<number>
  #term = 0
  /** The time until which frequent events are printed individually. `#linesLeft` limits the number of such lines. */
  #verboseUntil = 20_000
  #linesLeft = 20
  #sum = { grants: 0, lost: 0, first: "", last: "", fromMillis: 0 }

  /** If `isVerbose` is set, the timeline prints every event instead of summarizing frequent ones. */
  constructor(nodes: number, paint: Paint, print: (line: string) => void, isVerbose = false) {
    if (isVerbose) {
      this.#verboseUntil = Infinity
      this.#linesLeft = Infinity
    }
    this.#paint = paint
    this.#print = print
    this.#nodes = Array.from({ length: nodes }, () => "follower")
    this.#pausedUntil = Array.from({ length: nodes }, () => 0)
  }

  head(): void {
    const numbers = this.#nodes.map((_, at) => String(at + 1)).join(" ")
    const legend = (["leader", "follower", "paused", "down"] as const).map((status) => {
      const [sign, color] = symbols[status]
      return `${this.#paint(color, sign)} ${status}`
    })
    this.#print(`node states: ${legend.join(", ")}`)
    this.#print(this.#paint("bold", `${"time".padStart(11)}  term  ${numbers}  event`))
  }

  note(atMillis: number, kind: EventKind, text: string, node: number | undefined): void {
    if (!frequentKinds.has(kind)) this.#printSummary(atMillis)
    this.#updateStatus(atMillis, kind, text, node)
    if (!frequentKinds.has(kind)) {
      this.#verboseUntil = Math.max(this.#verboseUntil, atMillis + 2500)
      this.#linesLeft = Math.max(this.#linesLeft, 3)
    } else if (atMillis > this.#verboseUntil || this.#linesLeft === 0) return this.#count(atMillis, kind, text)
    else this.#linesLeft -= 1
    this.#line(atMillis, this.#paint(colors[kind], text))
  }

  /** Prints the pending summary. */
  end(): void {
    this.#printSummary(Infinity)
  }

  #updateStatus(atMillis: number, kind: EventKind, text: string, node: number | undefined): void {
    for (const [at, status] of this.#nodes.entries()) {
      if (status === "paused" && this.#pausedUntil[at]! <= atMillis) this.#nodes[at] = "follower"
    }
    const term = /term (\d+)$/.exec(text)?.[1]
    if (kind === "lead" && term !== undefined) this.#term = Math.max(this.#term, Number(term))
    if (node === undefined || node >= this.#nodes.length) return
    if (kind === "lead") this.#nodes[node] = "leader"
    if (kind === "depose" || kind === "start") this.#nodes[node] = "follower"
    if (kind === "crash" || kind === "wipe") this.#nodes[node] = "down"
    if (kind !== "pause") return
    this.#nodes[node] = "paused"
    this.#pausedUntil[node] = atMillis + Number(/(\d+) ms/.exec(text)?.[1] ?? 0)
  }

  #count(atMillis: number, kind: EventKind, text: string): void {
    if (kind === "lost") this.#sum.lost += 1
    if (kind !== "grant") return
    const token = /token (\d+)/.exec(text)?.[1] ?? ""
    if (this.#sum.grants === 0) Object.assign(this.#sum, { first: token, fromMillis: atMillis })
    this.#sum.grants += 1
    this.#sum.last = token
  }

  #printSummary(atMillis: number): void {
    const { first, fromMillis, grants, last, lost } = this.#sum
    this.#sum = { grants: 0, lost: 0, first: "", last: "", fromMillis: 0 }
    if (grants === 0) return
    const tokens = grants === 1 ? `token ${first}` : `tokens ${first} to ${last}`
    const losses = lost === 0 ? "" : `, ${lost} ${lost === 1 ? "lease" : "leases"} lost`
    const text = `${grants} ${grants === 1 ? "grant" : "grants"}, ${tokens}${losses}`
    this.#line(Math.min(fromMillis, atMillis), this.#paint("dim", text))
  }

  #line(atMillis: number, text: string): void {
    const nodes = this.#nodes.map((status) => this.#paint(symbols[status][1], symbols[status][0])).join(" ")
    this.#print(`${clock(atMillis).padStart(11)}  ${String(this.#term).padStart(4)}  ${nodes}  ${text}`)
  }
}

/** Formats a simulation time as `h:mm:ss.mmm`. */
const clock = (millis: number): string => {
  const seconds = Math.floor(millis / 1000)
  const two = (number: number) => String(number).padStart(2, "0")
  const parts = [two(Math.floor(seconds / 60) % 60), two(seconds % 60)].join(":")
  return `${Math.floor(seconds / 3600)}:${parts}.${String(Math.floor(millis) % 1000).padStart(3, "0")}`
}
