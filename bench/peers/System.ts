/**
 * The interface of a system under comparison: a local cluster, a load generator, and its installation requirements.
 * Also has helpers for running their processes.
 */
import { Console, Effect, Schema, type Scope } from "effect"
import { spawn } from "node:child_process"
import { existsSync } from "node:fs"
import { isAbsolute } from "node:path"
import { createInterface } from "node:readline"
import { distribution } from "../../test/support/Distribution.ts"
import { find, outputOf } from "../../test/support/Process.ts"
import type { Network } from "./Network.ts"

const Figures = Schema.Struct({
  perSecond: Schema.Number,
  p50Ms: Schema.Number,
  p99Ms: Schema.Number,
  p999Ms: Schema.Number,
  /** The load generator's CPU time per cycle. */
  clientCpuMicros: Schema.optionalKey(Schema.Number)
})

/** The result of one run: cycles per second and acquire latency. */
export type Figures = typeof Figures.Type

/** Parses the JSON output of a load generator. */
export const decodeFigures = (json: string): Effect.Effect<Figures> =>
  Effect.orDie(Schema.decodeEffect(Schema.fromJsonString(Figures))(json))

/** Computes the figures of a run from the acquire latencies of the cycles that it completed. */
export const figuresOf = (latencies: ReadonlyArray<number>, seconds: number): Figures => {
  const { p50, p99, p999 } = distribution(latencies)
  return { perSecond: latencies.length / seconds, p50Ms: p50, p99Ms: p99, p999Ms: p999 }
}

/**
 * Each run opens its connections, and then warms up for this long before it measures. Busy clients move to the leader
 * and open their spares, which takes a few seconds for a fleet. The generators in other languages use the same formula.
 */
export const warmUpMillis = (connections: number): number => 1_000 + 20 * connections

export interface RunRequest {
  readonly workers: number
  /** The number of clients, each with its own connection. Workers are assigned to them round-robin. */
  readonly connections: number
  readonly seconds: number
  readonly hot: boolean
  /** The arrivals per second of an open loop, which has no workers. */
  readonly rate?: number
}

export interface System {
  readonly name: string
  /** The product and version of another system, such as `etcd 3.7.4`. */
  readonly version?: string
  /** The server processes whose CPU time is measured. */
  readonly pids: ReadonlyArray<number>
  /** Whether the load generator accepts a `rate`. */
  readonly hasOpenLoop?: boolean
  /** Returns null for an unsupported load, such as a hot lock in a system whose waiters poll. */
  readonly run: (request: RunRequest) => Effect.Effect<Figures | null>
}

export interface Requirements {
  /** Required programs on the PATH, and required files. */
  readonly needs: ReadonlyArray<string>
  /** How to install them. */
  readonly hint: string
}

export interface Peer extends Requirements {
  /** Starts one cluster, and returns one system for each locking method. `withPython` adds its Python client. */
  readonly make: (network: Network, withPython?: boolean) => Effect.Effect<ReadonlyArray<System>, never, Scope.Scope>
}

/** Clients are spread over the servers in this order, so that a single client connects to the leader. */
export const leaderFirst = <A>(servers: ReadonlyArray<A>, leader: number): ReadonlyArray<A> => [
  ...servers.slice(leader),
  ...servers.slice(0, leader)
]

/** The requirements that are not installed. */
export const missing = (needs: ReadonlyArray<string>): ReadonlyArray<string> =>
  needs.filter((need) => isAbsolute(need) ? !existsSync(need) : find(need) === null)

/** Whether all requirements are installed. Prints how to install the missing ones. */
export const isInstalled = Effect.fnUntraced(function*({ hint, needs }: Requirements) {
  const absent = missing(needs)
  if (absent.length > 0) yield* Console.error(`Skipped, missing ${absent.join(" and ")}: ${hint}`)
  return absent.length === 0
})

/** Starts a process that prints one line when it is ready, and then responds to each input line with one line. */
export const lineServer = Effect.fnUntraced(function*(command: string, args: ReadonlyArray<string>) {
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(command, args, { stdio: ["pipe", "pipe", "inherit"] })),
    (child) => Effect.sync(() => void child.kill("SIGKILL"))
  )
  const lines = createInterface(child.stdout)
  const nextLine = Effect.callback<string>((resume) => {
    const ended = () => resume(Effect.die(new Error(`${command} exited unexpectedly`)))
    child.once("exit", ended)
    lines.once("line", (line) => {
      child.off("exit", ended)
      resume(Effect.succeed(line))
    })
  })
  yield* nextLine
  const request = (line: string) =>
    Effect.suspend(() => {
      child.stdin.write(`${line}\n`)
      return nextLine
    })
  return Object.assign(request, { pid: child.pid! })
})

/** Returns the first version number in a program's `--version` output. */
export const versionOf = (command: string): Effect.Effect<string> =>
  Effect.map(output(command, ["--version"]), (text) => /\d+\.\d+\.\d+/.exec(text)![0])

/** Longer than the longest run that `--seconds` allows. */
const timeoutMillis = 2 * 3_600_000

/** Runs a program to completion and returns its output. */
export const output = (program: string, args: ReadonlyArray<string>) =>
  Effect.orDie(outputOf([program, ...args], { cwd: process.cwd(), timeoutMillis }))
