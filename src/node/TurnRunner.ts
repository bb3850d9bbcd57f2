/**
 * Runs a turn (one iteration of the main loop) on the role fiber: dispatches a batch of inbox events, then performs the
 * tasks that `Turn.ts` yields, in order.
 */
import { Context, Effect } from "effect"
import { Action, type StepDownReason } from "../raft/Action.ts"
import type { NodeId } from "../raft/Membership.ts"
import type { RaftMessage } from "../raft/RaftMessage.ts"
import { isLeading, leaderOf, type RaftState } from "../raft/RaftState.ts"
import type { Timer } from "../time/Timer.ts"
import { dispatch } from "./Dispatcher.ts"
import type { NodeEvent } from "./Inbox.ts"
import type { StoreError } from "./LogWriter.ts"
import type { NodeRefused } from "./NodeErrors.ts"
import type { Outbox } from "./peers/Outbox.ts"
import type { Replicators } from "./peers/Replicators.ts"
import * as ShutdownOnRejection from "./peers/ShutdownOnRejection.ts"
import type { Replica } from "./ReplicaAssembly.ts"
import * as Supersession from "./succession/Supersession.ts"
import { type Task, type TaskOf, turn } from "./Turn.ts"

/** Handles to the fibers that the leader role owns. */
export interface LeaderFibers {
  readonly tickTimer: Timer
  readonly replicators: Replicators
}

/** The errors that can occur in the main loop. All of them stop the node. */
export type TurnError = StoreError | NodeRefused

/** A hook called before each I/O task of the main loop. The simulator uses the hook to check Raft's invariants. */
export const TaskObserver = Context.Reference<(before: RaftState, task: Task) => void>("node/TaskObserver", {
  defaultValue: () => () => {}
})

/** Runs one iteration of the main loop. A plain generator is used instead of an effect, to avoid extra fiber steps. */
export function* runTurn(
  replica: Replica,
  leader: LeaderFibers | null,
  observe: typeof TaskObserver.Service,
  events: ReadonlyArray<NodeEvent>
): Effect.fn.Return<void, TurnError> {
  const { env: { metrics, now }, housekeeping, proposer, renewalMerger, staleStores, state: before } = replica
  const startedAt = now()
  const batch = dispatch(replica, events)
  if (batch.sightings.length > 0) yield* Supersession.check(replica, before, batch.sightings)
  if (batch.rejections.length > 0 || staleStores.hasNewMarks) {
    yield* ShutdownOnRejection.check(replica, before, batch.rejections)
  }
  for (const work of batch.snapshotWork) yield* work

  const tasks = turn(replica, before, batch)
  let next = tasks.next()
  while (next.done !== true) {
    observe(before, next.value)
    const task = next.value
    const wait = task._tag === "Stepped" ? send(replica, leader, task) : startWrite(replica, task)
    if (wait !== null) yield* wait
    if (task._tag === "Stepped" && leader !== null && !isLeading(task.state)) yield* logStepDown(task.actions)
    next = tasks.next()
  }

  const after = next.value
  if (isLeading(after)) leader?.tickTimer.set(renewalMerger.advanceTick(after, proposer.nextTickAt(after)))
  if (housekeeping.isDue(after, startedAt)) yield* housekeeping.run(after, leader?.replicators ?? null)
  if (!replica.outbox.isEmpty) yield* replica.outbox.flush()
  metrics.turned(before, after)
  metrics.turnSeconds.observe((now() - startedAt) / 1000)
  if (replica.leaderTracker.observe(before, after)) yield* logLeader(after)
}

const logLeader = (state: RaftState): Effect.Effect<void> =>
  Effect.annotateLogs(Effect.logInfo(`following ${leaderOf(state)} in term ${state.term}`), { term: state.term })

const logStepDown = (actions: ReadonlyArray<Action>): Effect.Effect<void> => {
  const action = actions.find(Action.$is("SteppedDown"))
  if (action === undefined) return Effect.void
  const { reason, successor } = action
  const message = `stepping down as leader${successor === null ? "" : ` in favor of ${successor}`}: ${causes[reason]}`
  return Effect.annotateLogs(reason === "removed" ? Effect.logInfo(message) : Effect.logWarning(message), { reason })
}

const causes: Readonly<Record<StepDownReason, string>> = {
  "no-quorum": "a majority of the voters has not responded",
  "blocked": "this node cannot commit, because it has lost links to voters and its remaining quorum is too slow",
  "disk-full": "this node cannot write its log",
  "disk-hung": "this node's disk is hung",
  "diverged": "this node's state has diverged",
  "removed": "this node was removed from the cluster"
}

/** What remains of a task, or null if it is complete. */
type Wait = Effect.Effect<void> | null

const send = (
  { outbox, snapshotSender }: Replica,
  leader: LeaderFibers | null,
  task: TaskOf<"Stepped">
): Wait => {
  const isBacklogged = sendMessages(outbox, leader?.replicators, task)
  const offers = task.actions.filter((action) => action._tag === "SendSnapshot")
  // Yield once, so that pending socket writes leave before this turn applies entries.
  const mustYield = isBacklogged || outbox.links.hasUnflushedWrites?.() === true
  if (offers.length === 0) return mustYield ? Effect.yieldNow : null
  const offered = Effect.forEach(offers, ({ message, to }) => snapshotSender.offer(to, message), { discard: true })
  return mustYield ? Effect.andThen(offered, Effect.yieldNow) : offered
}

/**
 * Sends a leader's AppendEntries immediately through the replicators, and posts all other messages to the outbox.
 * AppendEntries also use the outbox if their replicator is about to stop, because the follower was removed or the
 * leader is stepping down. Returns whether any message is waiting for a congested connection.
 */
const sendMessages = (
  outbox: Outbox,
  replicators: Replicators | undefined,
  { actions, state }: TaskOf<"Stepped">
): boolean => {
  if (!actions.some(({ _tag }) => _tag === "Send")) return false
  const replicated = new Map<NodeId, Array<RaftMessage>>()
  for (const action of actions) {
    if (action._tag !== "Send") continue
    const { message, to } = action
    const isReplicated = message._tag === "AppendEntries" && isLeading(state) && state.role.progress.has(to) &&
      replicators?.has(to)
    const messages = replicated.get(to)
    if (!isReplicated) outbox.post(to, { _tag: "Raft", message })
    else if (messages) messages.push(message)
    else replicated.set(to, [message])
  }
  return replicated.size > 0 && replicators!.replicate(replicated)
}

const startWrite = (
  { electionTimer, logWriter, outbox, snapshotFetcher }: Replica,
  { arming, install, messages, state }: TaskOf<"Queued">
): Wait => {
  if (install) snapshotFetcher.replaceState()
  if (arming) electionTimer.reset(state, arming)
  for (const { message, to } of messages) outbox.post(to, { _tag: "Raft", message })
  logWriter.wake()
  return outbox.isEmpty ? null : outbox.flush()
}
