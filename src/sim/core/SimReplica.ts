/**
 * Builds a production `Replica` with the simulation's clock and state machine, and without peer connections or storage.
 * The replica's main loop needs nothing more, because `SimNode` drives the loop and performs its I/O.
 */
import { Effect, Queue } from "effect"
import type { NodeConfig } from "../../config/NodeConfig.ts"
import type { RequestId } from "../../lock/Identifiers.ts"
import { type LockCommand, renewalsFirst } from "../../lock/LockCommand.ts"
import type { LockReply } from "../../lock/LockReply.ts"
import { formatVersions } from "../../lock/snapshot/Format.ts"
import { isLockCommand } from "../../node/Command.ts"
import type { Environment } from "../../node/Environment.ts"
import type { NodeEvent } from "../../node/Inbox.ts"
import type { LockStore } from "../../node/LockStore.ts"
import { NodeMetrics } from "../../node/metrics/NodeMetrics.ts"
import * as ReplicaAssembly from "../../node/ReplicaAssembly.ts"
import { makePending, type Outcome, type Pending, type Requests } from "../../node/requests/PendingRequests.ts"
import type { RaftState } from "../../raft/RaftState.ts"
import type { Snapshot } from "../../raft/SnapshotMetadata.ts"
import type { Scenario } from "../Scenario.ts"
import { commandsOf, encode, type SimStateMachine } from "./SimStateMachine.ts"

export interface ReplicaContext {
  readonly scenario: Scenario
  /** The node's own monotonic clock. */
  readonly now: () => number
  readonly machine: () => SimStateMachine
  /** Called for each entry that is applied. */
  readonly applied: () => void
}

export const makeReplica = (
  context: ReplicaContext,
  state: RaftState,
  snapshot: Snapshot | null
): ReplicaAssembly.Replica => {
  const { now, scenario } = context
  const env: Environment = {
    config: configOf(scenario, state),
    now,
    wallNow: () => 0,
    random: unsupported,
    metrics: new NodeMetrics(state.log.lastIndex),
    traces: null,
    fibers: { forkScoped: unsupported, run: unsupported, interrupt: unsupported, interruptAll: Effect.void }
  }
  const options: ReplicaAssembly.ReplicaOptions = {
    env,
    inbox: Effect.runSync(Queue.unbounded<NodeEvent>()),
    lockStore: lockStoreOf(context),
    logStore: { recovered: { boots: 1, peers: new Map() } } as never,
    snapshotStore: undefined as never,
    versionStore: { recovered: [], save: unsupported },
    memoryLimit: 0,
    // Simulated clients treat a deferred request as rejected. The simulation of whole nodes covers paced renewals.
    unpacedMax: Infinity
  }
  return ReplicaAssembly.make(options, state, snapshot)
}

/** Builds the subset of the node configuration that the main loop reads. */
const configOf = ({ settings: { retainedEntries }, timings }: Scenario, { self }: RaftState): NodeConfig["Service"] => {
  const config: Partial<NodeConfig["Service"]> = {
    nodeId: self,
    peers: new Map(),
    joins: false,
    timings: { ...timings, clockStepMillisMax: timings.electionMillisMin, leaderWaitMillis: 2000 },
    snapshots: { entries: Infinity, bytesMin: Infinity, retainedEntries },
    eventsKept: 1,
    historyKept: 0
  }
  return config as NodeConfig["Service"]
}

const lockStoreOf = ({ applied, machine }: ReplicaContext): LockStore["Service"] => ({
  encode: (commands) =>
    encode(
      renewalsFirst(commands.filter(isLockCommand)).map((command) => machine().table.prepareForLog(command, false))
    ),
  apply: (entry) => {
    applied()
    const requests = commandsOf(entry).flatMap((command) => "request" in command ? [command.request] : [])
    return { requests, settled: machine().apply(entry), events: [], sessionsToNotify: [] }
  },
  table: () => machine().table,
  // All nodes run the current release, although no handshake has reported that.
  format: () => formatVersions.at(-1)!,
  answer: unsupported,
  access: unsupported,
  delayGrants: unsupported,
  snapshot: unsupported,
  restoring: unsupported
})

/** A stub for operations that the simulation never calls: it sends only client commands and takes its own snapshots. */
const unsupported = () => {
  throw new Error("not supported by a simulated node")
}

/** A node's response to a client: the lock reply, or `NotLeader`. */
export type Answer = LockReply | { readonly _tag: "NotLeader" }

export const submit = (
  { env, inbox, requests }: ReplicaAssembly.Replica,
  request: RequestId,
  command: LockCommand,
  answer: (answer: Answer) => void
): void => {
  const settle = (outcome: Outcome): void => {
    if ("reply" in outcome) answer(outcome.reply as LockReply)
    else if (outcome.failure !== "outcome-unknown") answer({ _tag: "NotLeader" })
  }
  const fields = { request, operation: { command }, origin: null, trace: undefined }
  const pending = makePending({ ...fields, deadlineMillis: Infinity, settle }, env.now())
  requests.add(pending)
  Queue.offerUnsafe(inbox, { _tag: "Submitted", pending })
}

/** Fails the requests that were not proposed. Simulated nodes do not forward requests; clients find the leader. */
export const rejectUnsent = (requests: Requests, submitted: ReadonlyArray<Pending>): void => {
  for (const pending of submitted) {
    if (!requests.isUnsent(pending)) continue
    requests.remove(pending.request)
    pending.settle({ failure: "no-leader" })
  }
}

export const takeAll = (inbox: ReplicaAssembly.Replica["inbox"]): ReadonlyArray<NodeEvent> => {
  const events: Array<NodeEvent> = []
  for (let next = Queue.takeUnsafe(inbox); next?._tag === "Success"; next = Queue.takeUnsafe(inbox)) {
    events.push(next.value)
  }
  return events
}
