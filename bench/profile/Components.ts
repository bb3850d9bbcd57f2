/**
 * Attributes functions to components by their source location, and computes each component's share of the time.
 */
import type { CallFrame, SelfTime } from "./CpuProfile.ts"

const measuring = "benchmark code"

/** Maps source locations to components. The first matching pattern wins. */
const patterns: ReadonlyArray<readonly [layer: string, place: RegExp]> = [
  ["Raft core", /\/src\/raft\//],
  ["lock table", /\/src\/lock\//],
  // A running node uses `node:fs` mainly to sync its log.
  ["log (SQLite, with its sync)", /\/src\/node\/(logstore\/|LogStore)|^node:fs$/],
  ["snapshots", /\/src\/node\/snapshot/],
  ["transport between nodes", /\/src\/node\/(transport\/|Transport)/],
  ["node (turns, codec)", /\/src\/node\//],
  ["server (HTTP and RPC)", /\/src\/(server|api)\//],
  ["client library", /\/src\/client\//],
  [measuring, /\/bench\//],
  ["effect: RPC", /\/effect\/dist\/rpc\//],
  ["effect: HTTP", /\/effect\/dist\/(http|http-api)\//],
  ["effect: schema and encoding", /\/effect\/dist\/(encoding\/|Schema|internal\/schema)/],
  ["effect: sockets and streams", /\/effect\/dist\/(socket\/|Stream|Channel|Queue|Pull)|platform-node/],
  ["effect: fibers and other", /\/node_modules\/effect\//],
  ["Node: HTTP", /^node:(_http|internal\/http)/],
  ["Node: sockets and streams", /^node:(net|stream|internal\/(streams|stream_base|js_stream)|events|buffer)/],
  ["Node: event loop and timers", /^node:(internal\/(timers|process|async_hooks|util\/inspector)|timers)/],
  ["Node: other", /^node:/]
]

const pseudoFrames = new Map([
  ["(garbage collector)", "garbage collection"],
  ["(idle)", "idle"],
  ["(program)", "outside JavaScript (kernel, V8)"]
])

export const idle = "idle"

export const layerOf = ({ functionName, url }: CallFrame): string =>
  pseudoFrames.get(functionName) ?? patterns.find(([, place]) => place.test(url))?.[0] ?? "other"

export interface Share {
  readonly name: string
  /** The fraction of the profile's time, from 0 to 1. */
  readonly share: number
}

/** Returns each component's share of the CPU time, largest first. */
export const shares = (times: ReadonlyArray<SelfTime>): ReadonlyArray<Share> => {
  const sums = new Map<string, number>()
  for (const { micros, owner } of times) {
    const layer = layerOf(owner)
    sums.set(layer, (sums.get(layer) ?? 0) + micros)
  }
  return relative([...sums])
}

/** The functions with the most self time, excluding V8's pseudo-frames. */
export const hottest = (times: ReadonlyArray<SelfTime>, count: number): ReadonlyArray<Share> => {
  const whole = times.reduce((sum, { micros }) => sum + micros, 0)
  return times.filter(({ frame }) => !frame.functionName.startsWith("("))
    .slice(0, count)
    .map(({ frame, micros, owner }) => ({ name: nameOf(frame, owner), share: micros / whole }))
}

const relative = (sums: ReadonlyArray<readonly [string, number]>): ReadonlyArray<Share> => {
  const whole = sums.reduce((sum, [, micros]) => sum + micros, 0)
  return sums.map(([name, micros]) => ({ name, share: micros / whole })).toSorted((a, b) => b.share - a.share)
}

const nameOf = ({ functionName, lineNumber, url }: CallFrame, owner: CallFrame): string => {
  const name = functionName === "" ? "(anonymous)" : functionName
  return url === ""
    ? `${name}, native, for ${locationOf(owner)}`
    : `${name}, ${locationOf({ functionName, lineNumber, url })}`
}

/** Returns a frame's source location relative to its package. */
const locationOf = ({ lineNumber, url }: CallFrame): string =>
  `${url.replace(/^.*\/(node_modules|src|bench)\//, (_, root) => root === "node_modules" ? "" : `${root}/`)}:${
    lineNumber + 1
  }`
