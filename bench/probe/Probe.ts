/**
 * Measures event loop pauses and takes CPU profiles in an unmodified process. The probe is preloaded with `node
 * --import` and controlled over a socket.
 */
import { Effect } from "effect"
import { rmSync, writeFileSync } from "node:fs"
import { connect } from "node:net"
import { join } from "node:path"
import { loopback, type Site } from "../../test/support/Cluster.ts"
import { tempDir } from "../../test/support/TempDir.ts"

export type ProbeRequest =
  | { readonly ask: "pauses" }
  | { readonly ask: "profileStart" }
  | { readonly ask: "profileStop"; readonly path: string }

/** The intervals between ticks of a 1 ms timer since the previous query. */
export interface Pauses {
  readonly p50Ms: number
  readonly p99Ms: number
  readonly maxMs: number
  /** The longest garbage collection, which also pauses the event loop. */
  readonly collectorMaxMs: number
}

export interface Probe {
  /** The launch settings for a node that runs with this probe. */
  readonly site: Site
  /** The environment variables that load this probe into a process other than a node. */
  readonly env: Readonly<Record<string, string>>
  /** Returns the event loop pauses since the previous query. */
  readonly pauses: Effect.Effect<Pauses>
  /** Takes a CPU profile while an effect runs, and writes it to a file. */
  readonly profiling: <A, E, R>(path: string, effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
  /** Takes a CPU profile of a process that the effect starts, beginning at the startup of that process. */
  readonly profilingStart: <A, E, R>(path: string, effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
}

/** Creates `count` probes, one per process. */
export const make = Effect.fnUntraced(function*(count: number) {
  const directory = yield* tempDir
  return Array.from({ length: count }, (_, at) => probe(join(directory, `${at}`)))
})

const preload = new URL("preload/main.ts", import.meta.url).href

const probe = (socket: string): Probe => {
  const env = { NODE_OPTIONS: `--import=${preload}`, BENCH_PROBE: socket }
  const profileStart = ask(socket, { ask: "profileStart" })
  const profileStop = (path: string) => ask(socket, { ask: "profileStop", path })
  return {
    site: { ...loopback, within: ["env", ...Object.entries(env).map(([name, value]) => `${name}=${value}`)] },
    env,
    pauses: Effect.map(ask(socket, { ask: "pauses" }), (respond) => respond as Pauses),
    profiling: (path, effect) => Effect.andThen(profileStart, effect).pipe(Effect.tap(() => profileStop(path))),
    profilingStart: (path, effect) =>
      Effect.andThen(Effect.sync(() => writeFileSync(fromTheStart(socket), "")), effect).pipe(
        Effect.tap(() => profileStop(path)),
        Effect.ensuring(Effect.sync(() => rmSync(fromTheStart(socket), { force: true })))
      )
  }
}

/** The path of a marker file. If the file exists, the process starts profiling at startup. */
const fromTheStart = (socket: string): string => `${socket}.profile`

const ask = (path: string, request: ProbeRequest): Effect.Effect<unknown> =>
  Effect.callback((resume) => {
    const socket = connect(path, () => socket.end(JSON.stringify(request)))
    let text = ""
    socket.setEncoding("utf8").on("data", (some: string) => text += some)
    socket.on("error", (error) => resume(Effect.die(error)))
    socket.on("end", () => {
      const respond = text === "" ? { failed: "the process exited" } : JSON.parse(text)
      resume(
        "failed" in respond
          ? Effect.die(new Error(`${request.ask} failed: ${respond.failed}`))
          : Effect.succeed(respond)
      )
    })
  })
