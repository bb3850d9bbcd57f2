/**
 * The running nodes, and what the user can do to each: stop, kill, freeze, resume or start it. Nothing of this
 * happens automatically. A node that was started in another terminal meanwhile is recognised and left alone.
 */
import { Deferred, Effect, type Scope } from "effect"
import { statusOf } from "../../client/AdminClient.ts"
import type { PlannedNode } from "./ClusterPlan.ts"
import type { Action, Controlled, State } from "./ControlServer.ts"
import type { DevJson } from "./DevJson.ts"
import type { NodeProcess } from "./NodeProcess.ts"

interface Entry {
  readonly node: PlannedNode
  process: NodeProcess | null
  /** The present process, or the one that ran last. */
  latest: NodeProcess
  isFrozen: boolean
  /** The node runs, and was started by another process. */
  isElsewhere: boolean
}

export interface RunningNodes extends Controlled {
  /** Succeeds when none of the nodes runs any more. */
  readonly nobody: Effect.Effect<void>
  readonly stopAll: Effect.Effect<void>
}

type Spawn<E, R> = (node: PlannedNode) => Effect.Effect<NodeProcess, E, R | Scope.Scope>

export const make = Effect.fnUntraced(function*<E, R>(
  started: ReadonlyArray<NodeProcess>,
  devJson: DevJson,
  spawn: Spawn<E, R>
) {
  const context = yield* Effect.context<R | Scope.Scope>()
  const nobody = yield* Deferred.make<void>()
  const entries = entriesOf(started)
  let isStopping = false

  /** Reports the end of a node once, and then whether it runs elsewhere. */
  const watch = Effect.fnUntraced(function*(entry: Entry, process: NodeProcess) {
    const { nodeId } = entry.node.config
    const { how, isInOrder } = yield* process.ended
    entry.process = null
    entry.isFrozen = false
    // The file is updated before the end is reported.
    yield* Effect.ignore(devJson.setPids([[nodeId, null]]))
    const told = `${nodeId} ${how}; it is not started again`
    if (!isInOrder) yield* Effect.logWarning(told)
    else if (!isStopping) yield* Effect.logInfo(told)
    if ([...entries.values()].every((other) => other.process === null)) yield* Deferred.succeed(nobody, undefined)
    while (entry.process === null && entry.latest === process) {
      yield* Effect.sleep("1 second")
      yield* lookElsewhere(entry)
    }
  })

  const start = Effect.fnUntraced(function*(entry: Entry) {
    const { nodeId } = entry.node.config
    const process = yield* spawn(entry.node)
    entry.process = process
    entry.latest = process
    yield* Effect.forkScoped(watch(entry, process))
    yield* Effect.ignore(devJson.setPids([[nodeId, process.pid]]))
    // A node that cannot start ends soon.
    const failed = Effect.flatMap(process.ended, ({ how }) => Effect.fail(`${nodeId} ${how}`))
    yield* process.listening.pipe(Effect.raceFirst(failed), Effect.timeoutOption(startMillisMax))
  })

  for (const entry of entries.values()) yield* Effect.forkScoped(watch(entry, entry.process!))

  return {
    nobody: Deferred.await(nobody),
    stopAll: Effect.suspend(() => {
      isStopping = true
      return Effect.forEach(entries.values(), stopOf, { concurrency: "unbounded", discard: true })
    }),
    state: () => [...entries.values()].map((entry) => ({ nodeId: entry.node.config.nodeId, state: stateOf(entry) })),
    act: (nodeId, action) =>
      Effect.suspend(() => {
        const entry = entries.get(nodeId)
        if (entry === undefined) return Effect.fail(`there is no ${nodeId} in this cluster`)
        return act(entry, action, Effect.mapError(Effect.provideContext(start(entry), context), String))
      })
  } satisfies RunningNodes as RunningNodes
})

const entriesOf = (started: ReadonlyArray<NodeProcess>): ReadonlyMap<string, Entry> =>
  new Map(started.map((process) => [
    process.node.config.nodeId,
    { node: process.node, process, latest: process, isFrozen: false, isElsewhere: false }
  ]))

/** Fails with the reason why not. */
const act = (entry: Entry, action: Action, start: Effect.Effect<unknown, string>): Effect.Effect<void, string> => {
  const { nodeId } = entry.node.config
  if (entry.process === null) {
    return Effect.flatMap(lookElsewhere(entry), () => {
      if (entry.isElsewhere) return Effect.fail(`${nodeId} runs, and ${notOurs}: stop it there, and start it here`)
      return action === "start" ? Effect.asVoid(start) : Effect.fail(`${nodeId} does not run`)
    })
  }
  if (action === "start") return Effect.fail(`${nodeId} runs already`)
  if (action === "stop") return Effect.asVoid(Effect.forkDetach(stopOf(entry)))
  return Effect.sync(() => signal(entry, action))
}

const notOurs = "was not started by this holdfast dev but in another terminal"

/** Shorter than the time that a page waits for an answer. */
const startMillisMax = 15_000

const stateOf = ({ isElsewhere, isFrozen, process }: Entry): State => {
  if (process === null) return isElsewhere ? "elsewhere" : "stopped"
  return isFrozen ? "frozen" : "running"
}

/**
 * Whether another process runs a node of that name at the same address. Logs changes. A node that is too busy to answer
 * has not stopped.
 */
const lookElsewhere = Effect.fnUntraced(function*(entry: Entry) {
  const { host, nodeId, rpcPort } = entry.node.config
  const isElsewhere = yield* statusOf({ host, port: rpcPort }).pipe(
    Effect.match({ onSuccess: (status) => status.nodeId === nodeId, onFailure: () => false }),
    Effect.timeoutOrElse({ duration: "500 millis", orElse: () => Effect.succeed(entry.isElsewhere) })
  )
  if (entry.process !== null || entry.isElsewhere === isElsewhere) return
  entry.isElsewhere = isElsewhere
  yield* Effect.logInfo(
    isElsewhere
      ? `${nodeId} runs, and ${notOurs}: it is stopped there`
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
    // The node has just ended by itself. Its watcher reports that.
  }
}
