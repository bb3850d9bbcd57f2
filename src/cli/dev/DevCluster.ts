/**
 * Runs a local cluster with one process per node. It starts either all nodes or none, and reports when one exits. It
 * never restarts a node by itself, because the user may have stopped the node on purpose.
 */
import { Console, Effect, Schedule } from "effect"
import type { DevControl } from "../../assembly/DevNode.ts"
import { statusOf } from "../../client/AdminClient.ts"
import { CurrentCredentials } from "../../client/transport/Credentials.ts"
import { makeApiClient } from "../../client/transport/HttpOperations.ts"
import { formatAddress } from "../../config/PeerList.ts"
import * as DataDirectory from "../../storage/log/DataDirectory.ts"
import * as LogOutput from "../output/LogOutput.ts"
import { plain, styleFor } from "../output/Style.ts"
import { credentialsFromEnv } from "../requests/CliCredentials.ts"
import { banner } from "./Banner.ts"
import * as ControlServer from "./ControlServer.ts"
import { environmentOf } from "./DevEnvVariables.ts"
import { DevFailed } from "./DevFailed.ts"
import * as DevJson from "./DevJson.ts"
import { type ClusterPlan, type NamedPort, type PlannedNode, portsOf } from "./NodeArguments.ts"
import * as NodeProcess from "./NodeProcess.ts"
import { listenError } from "./Ports.ts"
import * as RunningNodes from "./RunningNodes.ts"
import * as Secrets from "./Secrets.ts"
import * as StartupLogFilter from "./StartupLogFilter.ts"

export interface Options {
  /** Whether the nodes have a cluster key. */
  readonly hasKey: boolean
  /** Whether to enable authentication if it is disabled. */
  readonly enablesAuth: boolean
  /** Whether to print the content of `dev.json` instead of the banner. */
  readonly json: boolean
}

/** Starts the nodes, and fails once all of them have exited. Closing the scope stops them. */
export const run = (dataDir: string, plan: ClusterPlan, options: Options) =>
  Effect.provideService(runAll(dataDir, plan, options), CurrentCredentials, credentialsOf(plan[0]))

/** Loads the local cluster's own key. Credentials in the environment are ignored: they belong to other clusters. */
const credentialsOf = ({ config: { clusterKeyFile } }: PlannedNode) =>
  credentialsFromEnv(clusterKeyFile === null ? {} : { HOLDFAST_CLUSTER_KEY_FILE: clusterKeyFile })

const runAll = Effect.fnUntraced(function*(dataDir: string, plan: ClusterPlan, options: Options) {
  yield* lockDataDir(dataDir)
  if (options.hasKey) yield* Secrets.makeClusterKey(dataDir)
  yield* requireFree(plan[0].config.host, plan.flatMap(portsOf))
  const devJson = yield* DevJson.make(dataDir, plan)
  yield* Effect.logInfo(`Starting ${nodeCount(plan.length)}`)
  const { begin, control } = yield* ControlServer.open()
  const format = yield* LogOutput.resolveFormat(plan[0].logging)
  const startupLog = StartupLogFilter.make(format === "pretty" && plan[0].logging.level === "info")
  const spawn = makeSpawn(plan, control, format, startupLog)
  const processes = yield* Effect.forEach(plan, spawn)
  const running = yield* RunningNodes.make(processes, devJson, spawn)
  yield* Effect.addFinalizer(() => stopAll(plan, running, devJson))
  yield* devJson.setPids(processes.map(({ node, pid }) => [node.config.nodeId, pid]))
  const started = untilStarted(dataDir, processes, options, startupLog.show)
  const { nodes, security } = yield* Effect.tapError(started, () => startupLog.show)
  yield* Console.log(
    options.json ? JSON.stringify(devJson.content()) : banner(dataDir, nodes, security, styleFor(process.stdout))
  )
  yield* startupLog.discard
  begin(running)
  yield* running.allExited
  return yield* new DevFailed({ message: "all nodes have exited" })
})

const makeSpawn = (
  plan: ClusterPlan,
  control: DevControl,
  format: "json" | "pretty",
  startupLog: StartupLogFilter.StartupLog
) => {
  const style = format === "pretty" ? styleFor(process.stderr) : plain
  const env = { ...(style === plain ? {} : { FORCE_COLOR: "1" }), ...environmentOf(control, plan.length) }
  return (node: PlannedNode) => {
    // JSON log lines already contain the node ID.
    const prefix = format === "json" ? "" : `${style(node.color, `${node.config.nodeId} |`)} `
    const onLine = startupLog.lines(prefix)
    const logged = { ...node, args: [...node.args, `--log-format=${format}`] }
    return Effect.map(NodeProcess.spawn({ node: logged, env, onLine }), (spawned) => ({ ...spawned, node }))
  }
}

/** Waits until the cluster has a leader. If a node exits or no leader is elected, prints the log. */
const untilStarted = Effect.fnUntraced(function*(
  dataDir: string,
  processes: ReadonlyArray<NodeProcess.NodeProcess>,
  { enablesAuth, hasKey, json }: Options,
  showLog: Effect.Effect<void>
) {
  yield* Effect.forEach(processes, untilListening, { concurrency: "unbounded", discard: true })
  const nodes = yield* Effect.forEach(processes, untilLeaderKnown(showLog), { concurrency: "unbounded" })
  yield* checkCluster(dataDir, nodes, json)
  const serving = nodes.find(({ pid }) => pid !== null)
  const security = hasKey && serving !== undefined
    ? {
      keyFile: yield* Secrets.adminKeyFile(dataDir, serving.node),
      authDisabledReason: yield* authDisabledReason(serving.node, enablesAuth)
    }
    : null
  return { nodes, security }
})

const untilListening = ({ ended, listening, node }: NodeProcess.NodeProcess) =>
  listening.pipe(
    Effect.timeoutOrElse({
      duration: startMillisMax,
      orElse: () => Effect.fail(`did not start within ${startMillisMax / 1_000} s`)
    }),
    Effect.raceFirst(Effect.flatMap(ended, ({ how }) => Effect.fail(how))),
    Effect.mapError((how) => new DevFailed({ message: `${node.config.nodeId} ${how}` }))
  )

const startMillisMax = 60_000

/** Waits until a node knows the leader or exits. A node exits if its peers reject it after a disk replacement. */
const untilLeaderKnown = (showLog: Effect.Effect<void>) =>
  Effect.fnUntraced(function*({ ended, node, pid }: NodeProcess.NodeProcess) {
    const { host, rpcPort } = node.config
    let members = 0
    const leaderKnown = statusOf({ host, port: rpcPort }).pipe(
      Effect.tap((status) => Effect.sync(() => members = status.members.length)),
      Effect.filterOrFail(({ leaderId }) => leaderId !== null),
      Effect.retry(Schedule.spaced("50 millis"))
    )
    const outcome = yield* Effect.as(leaderKnown, "leader").pipe(
      Effect.raceFirst(Effect.as(ended, "exit")),
      Effect.timeout(electionMillisMax),
      Effect.orElseSucceed(() => "timeout")
    )
    if (outcome !== "leader") yield* showLog
    return { node, pid: outcome === "exit" ? null : pid, hasLeader: outcome === "leader", members }
  })

/**
 * Reports stored data of a cluster with another size. Without a leader, the banner is still useful for a recovery, but
 * a script would take the JSON for readiness.
 */
const checkCluster = (
  dataDir: string,
  nodes: ReadonlyArray<{ readonly hasLeader: boolean; readonly members: number }>,
  json: boolean
): Effect.Effect<void, DevFailed> => {
  // A new node lists its configured peers, whereas the first node is a member of a cluster of any size.
  const { hasLeader, members: size } = nodes.find((node) => node.hasLeader) ?? nodes[0]!
  if (size === 0 || size === nodes.length) {
    return hasLeader || !json ? Effect.void : Effect.fail(new DevFailed({ message: "no leader was elected" }))
  }
  const advice = `${dataDir} holds a cluster of ${nodeCount(size)}; --nodes applies only to a new --data-dir`
  return hasLeader
    ? Effect.logWarning(advice)
    : Effect.fail(new DevFailed({ message: `no leader was elected: ${advice}` }))
}

const nodeCount = (count: number): string => count === 1 ? "1 node" : `${count} nodes`

/** How long to wait for a leader. This is longer than any normal election. */
const electionMillisMax = 10_000

const stopAll = Effect.fnUntraced(
  function*(plan: ClusterPlan, running: RunningNodes.RunningNodes, devJson: DevJson.DevJson) {
    yield* running.stopAll
    yield* Effect.ignore(devJson.setPids(plan.map(({ config: { nodeId } }) => [nodeId, null])))
  }
)

/**
 * Creates the data directory, which holds the nodes' directories and `dev.json`, and locks it until the scope closes so
 * that only one `holdfast dev` uses it at a time.
 */
const lockDataDir = (path: string) =>
  DataDirectory.acquire(path).pipe(
    Effect.catchIf(
      ({ reason }) => reason === "in-use",
      () =>
        new DevFailed({
          message: `another holdfast dev is using ${path}; stop it (its pid is in ${path}/dev.json), ` +
            "or choose another directory with --data-dir"
        })
    )
  )

/**
 * Enables authentication if `--secure` is given, and returns null if it is enabled or else the reason why not. It is
 * off in a cluster that first ran without a cluster key. Enabling it here is possible because all nodes are local.
 */
const authDisabledReason = Effect.fnUntraced(
  function*({ config: { host, httpPort } }: PlannedNode, enablesAuth: boolean) {
    const { access } = yield* makeApiClient(`https://${formatAddress({ host, port: httpPort })}`)
    if ((yield* access.strangers()).closed) return null
    if (!enablesAuth) {
      return "the cluster first ran without a key, or `auth disable` was run. To enable it, use --secure"
    }
    // A node that has just started may not be connected to all its peers yet.
    yield* Effect.retry(access.close(), { schedule: Schedule.spaced("250 millis"), times: 20 })
    return null
  },
  Effect.catch((error) => Effect.succeed("detail" in error ? error.detail : error.message))
)

/** Briefly listens on each port, so that a port conflict does not leave the cluster half started. */
const requireFree = Effect.fnUntraced(function*(host: string, ports: ReadonlyArray<NamedPort>) {
  const errors = yield* Effect.forEach(
    ports,
    ({ name, port }) =>
      Effect.map(listenError(host, port), (error) => error === null ? [] : [`${port} (${name}, ${error})`])
  )
  const found = errors.flat()
  if (found.length === 0) return
  const flags = [...new Set(ports.map(({ flag }) => flag))].join(", ")
  return yield* new DevFailed({
    message: `nothing was started: cannot listen on ${host} at ${found.join(", ")}; choose other ports with ${flags}`
  })
})
