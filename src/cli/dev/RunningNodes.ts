/**
 * Tracks the nodes of a local cluster, and stops, kills, freezes, resumes or starts them at the user's request, never
 * automatically. A node that the user has restarted in another terminal is detected and left alone.
 */
import { Deferred, Effect, type Scope } from "effect"
import { statusOf } from "../../client/AdminClient.ts"
import type { Action, ClusterControl, State } from "./ControlServer.ts"
import type { DevJson } from "./DevJson.ts"
import type { PlannedNode } from "./NodeArguments.ts"
import type { NodeProcess } from "./NodeProcess.ts"

interface Entry {
  readonly node: PlannedNode
  process: NodeProcess | null
  /** The current or most recent process. */
  latest: NodeProcess
  isFrozen: boolean
  /** The node is running, but was started by another process. */
  isElsewhere: boolean
}

export interface RunningNodes extends ClusterControl {
  /** Succeeds once all nodes have exited. */
  readonly allExited: Effect.Effect<void>
  readonly stopAll: Effect.Effect<void>
}

type Spawn<E, R> = (node: PlannedNode) => Effect.Effect<NodeProcess, E, R | Scope.Scope>

export const make = Effect.fnUntraced(function*<E, R>(
  started: ReadonlyArray<NodeProcess>,
  devJson: DevJson,
  spawn: Spawn<E, R>
) {
  const context = yield* Effect.context<R | Scope.Scope>()
  const allExited = yield* Deferred.make<void>()
  const entries = entriesOf(started)
  let isStopping = false

  /** Reports the node's exit, and then polls for a restart in another terminal. */
  const watch = Effect.fnUntraced(function*(entry: Entry, process: NodeProcess) {
    const { nodeId } = entry.node.config
    const { how, isClean } = yield* process.ended
    entry.process = null
    entry.isFrozen = false
    // Update `dev.json` before logging the exit.
    yield* Effect.ignore(devJson.setPids([[nodeId, null]]))
    const message = `${nodeId} ${how}; it will not be restarted`
    if (!isClean) yield* Effect.logWarning(message)
    else if (!isStopping) yield* Effect.logInfo(message)
    if ([...entries.values()].every((other) => other.process === null)) yield* Deferred.succeed(allExited, undefined)
    while (entry.process === null && entry.latest === process) {
      yield* Effect.sleep("1 second")
      yield* probeElsewhere(entry)
    }
  })

  const start = Effect.fnUntraced(function*(entry: Entry) {
    const { nodeId } = entry.node.config
    const process = yield* spawn(entry.node)
    entry.process = process
    entry.latest = process
    yield* Effect.forkScoped(watch(entry, process))
    yield* Effect.ignore(devJson.setPids([[nodeId, process.pid]]))
    // A node that cannot start exits quickly.
    const failed = Effect.flatMap(process.ended, ({ how }) => Effect.fail(`${nodeId} ${how}`))
    yield* process.listening.pipe(Effect.raceFirst(failed), Effect.timeoutOption(startMillisMax))
  })

  for (const entry of entries.values()) yield* Effect.forkScoped(watch(entry, entry.process!))

  return {
    allExited: Deferred.await(allExited),
    stopAll: Effect.suspend(() => {
      isStopping = true
      return Effect.forEach(entries.values(), stopOf, { concurrency: "unbounded", discard: true })
    }),
    state: () => [...entries.values()].map((entry) => ({ nodeId: entry.node.config.nodeId, state: stateOf(entry) })),
    act: (nodeId, action) =>
      Effect.suspend(() => {
        const entry = entries.get(nodeId)
        if (entry === undefined) return Effect.fail(`this cluster has no node ${nodeId}`)
        return act(entry, action, Effect.mapError(Effect.provideContext(start(entry), context), String))
      })
  } satisfies RunningNodes as RunningNodes
})

const entriesOf = (started: ReadonlyArray<NodeProcess>): ReadonlyMap<string, Entry> =>
  new Map(started.map((process) => [
    process.node.config.nodeId,
    { node: process.node, process, latest: process, isFrozen: false, isElsewhere: false }
  ]))

/** Performs an action on a node's process. If the action is not possible, it fails with the reason. */
const act = (entry: Entry, action: Action, start: Effect.Effect<unknown, string>): Effect.Effect<void, string> => {
  const { nodeId } = entry.node.config
  if (entry.process === null) {
    return Effect.flatMap(probeElsewhere(entry), () => {
      if (entry.isElsewhere) return Effect.fail(`${nodeId} ${runsElsewhere}: stop it there, then start it here`)
      return action === "start" ? Effect.asVoid(start) : Effect.fail(`${nodeId} is not running`)
    })
  }
  if (action === "start") return Effect.fail(`${nodeId} is already running`)
  if (action === "stop") return Effect.asVoid(Effect.forkDetach(stopOf(entry)))
  return Effect.sync(() => signal(entry, action))
}

const runsElsewhere = "is running in another terminal, outside this holdfast dev"

/** How long a start request waits for the node to listen. This is shorter than the dashboard's request timeout. */
const startMillisMax = 15_000

const stateOf = ({ isElsewhere, isFrozen, process }: Entry): State => {
  if (process === null) return isElsewhere ? "elsewhere" : "stopped"
  return isFrozen ? "frozen" : "running"
}

/**
 * Checks whether the node is running outside `holdfast dev` at the same address, and logs any change. A timeout leaves
 * the state unchanged, because the node may just be busy.
 */
const probeElsewhere = Effect.fnUntraced(function*(entry: Entry) {
  const { host, nodeId, rpcPort } = entry.node.config
  const isElsewhere = yield* statusOf({ host, port: rpcPort }).pipe(
    Effect.match({ onSuccess: (status) => status.nodeId === nodeId, onFailure: () => false }),
    Effect.timeoutOrElse({ duration: "500 millis", orElse: () => Effect.succeed(entry.isElsewhere) })
  )
  if (entry.process !== null || entry.isElsewhere === isElsewhere) return
  entry.isElsewhere = isElsewhere
  yield* Effect.logInfo(
    isElsewhere
      ? `${nodeId} ${runsElsewhere}: it can only be stopped there`
      : `${nodeId}, which was started in another terminal, has stopped`
  )
})

// A frozen node reacts only to SIGKILL, so it is resumed first.
const stopOf = (entry: Entry): Effect.Effect<void> =>
  Effect.suspend(() => {
    if (entry.isFrozen) signal(entry, "resume")
    return entry.process?.stop ?? Effect.void
  })

const signals = { kill: "SIGKILL", freeze: "SIGSTOP", resume: "SIGCONT" } as const

const signal = (entry: Entry, action: keyof typeof signals): void => {
  entry.isFrozen = action === "freeze"
  try {
    if (entry.process !== null) process.kill(entry.process.pid, signals[action])
  } catch {
    // The node has just exited, which its watcher reports.
  }
}
