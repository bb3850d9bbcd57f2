/**
 * `holdfast bench`: measures a running cluster's lock throughput and acquire latency. It uses its own lock names, and
 * releases all locks at the end.
 */
import { Context, Effect, Layer, Option, Scope } from "effect"
import { Command, Flag } from "effect/cli"
import { forPrefix } from "../../access/PermissionHints.ts"
import { formatAddress, type HostAndPort } from "../../api/Address.ts"
import { Forbidden } from "../../api/Problems.ts"
import { statusOf } from "../../client/AdminClient.ts"
import { engineOf } from "../../client/ClientOptions.ts"
import { Client } from "../../client/engine/Client.ts"
import { type Measured, run } from "../bench/Load.ts"
import { ExitWith, UsageError } from "../CommandErrors.ts"
import { noCluster } from "../ExitCodes.ts"
import { jsonFlag, nodesFlag, resolveNodes } from "../flags/NodesFlag.ts"
import { show } from "../output/Print.ts"
import { urlOf } from "../requests/HttpRequests.ts"
import { acquireFailure } from "../requests/LockClientSetup.ts"
import { requireReachable } from "../requests/Reachability.ts"

const countFlag = (name: string, max: number) =>
  Flag.Int(name).pipe(Flag.filter((value) => value >= 1 && value <= max, () => `a whole number from 1 to ${max}`))

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  workers: countFlag("workers", 100_000).pipe(
    Flag.withDescription("Number of concurrent workers that acquire and release locks (default 32)"),
    Flag.withDefault(32)
  ),
  connections: countFlag("connections", 10_000).pipe(
    Flag.withDescription("Number of separate clients that the workers share (default 1)"),
    Flag.withDefault(1)
  ),
  seconds: countFlag("seconds", 86_400).pipe(
    Flag.withDescription("Seconds to measure, after one second of warm-up (default 10)"),
    Flag.withDefault(10)
  ),
  hot: Flag.Boolean("hot").pipe(
    Flag.withDescription("Make all workers contend for one lock, instead of using one lock each"),
    Flag.withDefault(false)
  ),
  http: Flag.Boolean("http").pipe(
    Flag.withDescription("Use one HTTP request per operation instead of client RPC"),
    Flag.withDefault(false)
  )
}

export const bench = Command.make(
  "bench",
  flags,
  ({ connections, hot, http, json, nodes, seconds, workers }) =>
    Effect.gen(function*() {
      if (connections > workers) {
        return yield* new UsageError({ message: `--connections must not exceed --workers, which is ${workers}` })
      }
      const addresses = yield* resolveNodes(nodes, process.env)
      yield* requireReachable(addresses)
      const endpoints = http ? yield* httpOf(addresses) : addresses.map(formatAddress)
      // Separate runs never share a lock, even with `--hot`.
      const prefix = `bench/${process.pid}-${Date.now().toString(36)}/`
      const lockOf = (worker: number) => `${prefix}${hot ? "hot" : worker}`
      const measured = yield* Effect.scoped(
        Effect.flatMap(openClients(endpoints, connections), (clients) => run(clients, { workers, seconds, lockOf }))
      )
      if (measured.cycles === 0) return yield* Effect.fail(nothingMeasured(measured, lockOf(0)))
      const settings = { workers, connections, seconds, hot, http }
      return yield* show(json, reportOf(measured, settings), textOf(measured, settings))
    })
).pipe(Command.withDescription("Measure lock throughput and latency on a running cluster"))

/** Opens independent clients. The scope closes them concurrently, because each one waits for the cluster. */
const openClients = Effect.fnUntraced(function*(nodes: ReadonlyArray<string>, count: number) {
  const scope = yield* Scope.fork(yield* Scope.Scope, "parallel")
  // With HTTP URLs, a client would otherwise use a WebSocket.
  const open = Layer.buildWithScope(
    Layer.fresh(engineOf({ nodes, label: "holdfast bench", streaming: false, renewalThread: false })),
    scope
  )
  return yield* Effect.replicateEffect(Effect.map(open, Context.get(Client)), count)
})

/** The error for a run without a single grant, which has no figures to report. */
const nothingMeasured = ({ lastError, seconds }: Measured, lock: string) => {
  // The node suggests a permission for one lock, but the next run uses other names.
  if (lastError?._tag === "Forbidden") return new Forbidden({ detail: forPrefix(lastError.detail, "bench/") })
  if (lastError !== null) return acquireFailure(lock)(lastError)
  const message = `no lock was granted in ${
    seconds.toFixed(0)
  } s: check with holdfast status whether the cluster has a leader`
  return new ExitWith({ code: noCluster, message })
}

/** The HTTP addresses of the reachable nodes. */
const httpOf = (addresses: ReadonlyArray<HostAndPort>) =>
  Effect.flatMap(
    Effect.forEach(addresses, (address) => Effect.option(statusOf(address)), { concurrency: "unbounded" }),
    (statuses) => {
      const own = statuses.flatMap(Option.toArray).flatMap(({ members }) => members.filter(({ self }) => self))
      return Effect.forEach(own, ({ http }) => urlOf(http))
    }
  )

const rounded = (value: number, digits: number) => Number(value.toFixed(digits))

interface Settings {
  readonly workers: number
  readonly connections: number
  readonly seconds: number
  readonly hot: boolean
  readonly http: boolean
}

const reportOf = ({ acquires, cycles, errors, seconds }: Measured, settings: Settings) => ({
  cyclesPerSecond: rounded(cycles / seconds, 1),
  p50Ms: rounded(acquires.percentile(50) / 1000, 3),
  p99Ms: rounded(acquires.percentile(99) / 1000, 3),
  p999Ms: rounded(acquires.percentile(99.9) / 1000, 3),
  errors,
  ...settings
})

const textOf = (
  { acquires, cycles, errors, seconds }: Measured,
  { connections, hot, http, workers }: Settings
): string => {
  const millis = (percent: number) => `${(acquires.percentile(percent) / 1000).toFixed(2)} ms`
  const workload = `${workers} ${workers === 1 ? "worker" : "workers"} on ${hot ? "one lock" : "a lock each"}`
  // An HTTP client opens a connection for each concurrent request.
  const clients = `${connections} ${http ? "HTTP client" : "connection"}${connections === 1 ? "" : "s"}`
  return [
    `${Math.round(cycles / seconds).toLocaleString("en-US")} cycles/s, ${workload}, ${clients}, in ${
      seconds.toFixed(1)
    } s`,
    `acquire latency: ${millis(50)} (p50), ${millis(99)} (p99), ${millis(99.9)} (p99.9)`,
    `${errors === 0 ? "no" : errors} acquires failed`
  ].join("\n")
}
