/**
 * One test node as a real process, which can be started, killed and restarted on its own data directory.
 */
import { Effect, Result, Schema, Scope } from "effect"
import { readFileSync } from "node:fs"
import { execPath } from "node:process"
import { type Status, Status as StatusSchema } from "../../src/api/ClusterEndpoints.ts"
import { isLoopback } from "../../src/config/Warnings.ts"
import { type ClusterKey, parse } from "../../src/net/ClusterKeyFile.ts"
import { type Holdfast, isAlive, run, untilPrints } from "./Holdfast.ts"
import { NoAnswer, type Reply, request } from "./Http.ts"
import { keepOnFailure } from "./Logs.ts"
import { installationOf, type Release } from "./Release.ts"
import { until } from "./Until.ts"

/** The name of a node and its addresses. */
export interface Place {
  readonly nodeId: string
  /** The address on which it listens; by default loopback. */
  readonly host?: string
  /** A wrapper command that execs the node's process. */
  readonly within?: ReadonlyArray<string>
  readonly httpPort: number
  readonly raftPort: number
  readonly rpcPort: number
  readonly dataDir: string
  readonly peers: string
  readonly flags?: ReadonlyArray<string>
  /** The release with which the node first starts. The default is the current one. */
  readonly release?: Release
  /** The `bin/holdfast.js` to run instead of that of the release. */
  readonly launcher?: string | undefined
}

export interface TestNode extends Place {
  /** Starts the node and waits until it is serving. */
  readonly start: Effect.Effect<Holdfast>
  /** Starts the node with additional flags, for this start only. */
  readonly startWith: (flags: ReadonlyArray<string>) => Effect.Effect<Holdfast>
  /** Stops the node gracefully, starts it with this release from now on, and waits until it is ready. */
  readonly restartWith: (release: Release, flags?: ReadonlyArray<string>) => Effect.Effect<void>
  /** Waits until the node can serve requests. */
  readonly ready: Effect.Effect<void>
  /** Whether the node is running. */
  readonly isRunning: () => boolean
  /** Sends a signal and, if the signal is fatal, waits for the process to exit. */
  readonly kill: (signal: NodeJS.Signals) => Effect.Effect<void>
  /** The process that was started last. */
  readonly process: () => Holdfast
  /** The node's output and logs, across all restarts. */
  readonly said: () => string
  readonly request: (method: string, path: string, body?: object) => Effect.Effect<Reply, NoAnswer>
  readonly status: Effect.Effect<Status, NoAnswer>
}

export const argsOf = (
  { dataDir, flags = [], host = "127.0.0.1", httpPort, nodeId, peers, raftPort, rpcPort }: Place
) => [
  "start",
  `--node-id=${nodeId}`,
  `--host=${host}`,
  `--http-port=${httpPort}`,
  `--raft-port=${raftPort}`,
  `--rpc-port=${rpcPort}`,
  `--data-dir=${dataDir}`,
  `--peers=${peers}`,
  ...flags
]

/** The settings with which a node forms a cluster without `holdfast init`. Flags override them. */
export const disposable = { HOLDFAST_BOOTSTRAP: "auto" }

const environmentOf = ({ host = "127.0.0.1" }: Place) => ({
  ...disposable,
  ...!isLoopback(host) && { HOLDFAST_INSECURE: "true" }
})

const endless: ReadonlySet<string> = new Set(["SIGSTOP", "SIGCONT"])

/** A node that is not started yet; its processes end with the scope, and a failure keeps its log. */
export const make = Effect.fnUntraced(function*(place: Place) {
  const scope = yield* Scope.Scope
  const started: Array<Holdfast> = []
  let release = place.release ?? "current"
  const said = () => started.map(({ stderr, stdout }) => stdout() + stderr()).join("")
  yield* keepOnFailure(place.nodeId, said)
  const process = (): Holdfast => {
    const last = started.at(-1)
    if (last === undefined) throw new Error(`${place.nodeId} has not been started`)
    return last
  }
  const call: TestNode["request"] = (method, path, body) =>
    request(method, `http://${place.host ?? "127.0.0.1"}:${place.httpPort}${path}`, body)
  const startWith = Effect.fnUntraced(function*(flags: ReadonlyArray<string>) {
    const launcher = place.launcher ?? (yield* installationOf(release)).launcher
    const options = { env: environmentOf(place), within: place.within ?? [], program: [execPath, launcher] as const }
    const holdfast = yield* Scope.provide(run([...argsOf(place), ...flags], options), scope)
    started.push(holdfast)
    yield* Effect.orDie(untilPrints(holdfast, / listens: /))
    return holdfast
  })
  const isReady = Effect.map(call("GET", "/readyz"), ({ status }) => status === 200 || null)
  const ready = Effect.orDie(Effect.asVoid(until(`${place.nodeId} is ready`, isReady, 120_000)))
  return {
    ...place,
    ready,
    restartWith: Effect.fnUntraced(function*(next: Release, flags: ReadonlyArray<string> = []) {
      yield* Effect.andThen(process().kill("SIGTERM"), process().ended)
      release = next
      yield* Effect.andThen(startWith(flags), ready)
    }),
    start: startWith([]),
    startWith,
    isRunning: () => started.length > 0 && isAlive(process().pid),
    kill: (signal) =>
      Effect.suspend(() => {
        const { ended, kill } = process()
        return endless.has(signal) ? kill(signal) : Effect.asVoid(Effect.andThen(kill(signal), ended))
      }),
    process,
    said,
    request: call,
    status: Effect.flatMap(
      Effect.suspend(() =>
        request("GET", `http://${place.host ?? "127.0.0.1"}:${place.httpPort}/cluster/status`, undefined, keyOf(place))
      ),
      ({ body, status }) =>
        status === 200
          ? Effect.orDie(decodeStatus(body))
          : Effect.fail(new NoAnswer({ message: `${place.nodeId} answers ${status}` }))
    )
  } satisfies TestNode
})

/** A cluster that was bootstrapped with a key requires authentication. The file may now contain a different key. */
const keyOf = ({ flags = [] }: Place): ClusterKey | undefined => {
  const file = flags.find((flag) => flag.startsWith(keyFlag))?.slice(keyFlag.length)
  return file === undefined ? undefined : Result.getOrThrow(parse(readFileSync(file, "latin1")))[0]
}
const keyFlag = "--cluster-key-file="

const decodeStatus = Schema.decodeUnknownEffect(StatusSchema)
