/**
 * Runs a turn (one iteration of the main loop) on the role fiber: dispatches a batch of inbox events, then performs the
 * tasks that `Turn.ts` yields, in order. All waiting for the network or the disk happens in this module.
 */
import { Context, Effect } from "effect"
import type { NodeId } from "../raft/Membership.ts"
import type { RaftMessage } from "../raft/RaftMessage.ts"
import { isLeading, leaderOf, type RaftState } from "../raft/RaftState.ts"
import type { LogStoreError } from "../storage/LogStore.ts"
import type { SnapshotStoreError } from "../storage/SnapshotStore.ts"
import type { Timer } from "../time/Timer.ts"
import { dispatch } from "./Dispatcher.ts"
import type { NodeEvent } from "./Inbox.ts"
import type { NodeRefused } from "./NodeErrors.ts"
import type { Outbox } from "./peers/Outbox.ts"
import type { Replicators } from "./peers/Replicators.ts"
import * as ShutdownOnRejection from "./peers/ShutdownOnRejection.ts"
import type { Replica } from "./ReplicaAssembly.ts"
import { type Task, type TaskOf, turn } from "./Turn.ts"

/** Handles to the fibers that the leader role owns. */
export interface LeaderFibers {
  readonly tickTimer: Timer
  readonly replicators: Replicators
}

/** The errors that can occur in the main loop. All of them stop the node. */
export type TurnError = LogStoreError | SnapshotStoreError | NodeRefused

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
  const { env: { metrics, now }, housekeeping, staleStores, state: before } = replica
  const startedAt = now()
  const batch = dispatch(replica, events)
  if (batch.rejections.length > 0 || staleStores.hasNewMarks) {
    yield* ShutdownOnRejection.check(replica, before, batch.rejections)
  }
  for (const work of batch.snapshotWork) yield* work

  const tasks = turn(replica, before, batch)
  let next = tasks.next()
  while (next.done !== true) {
    observe(before, next.value)
    const result = perform(replica, leader, next.value)
    next = tasks.next(typeof result === "boolean" ? result : yield* result)
  }

  const after = next.value
  if (isLeading(after)) leader?.tickTimer.set(replica.proposer.nextTickAt(after))
  if (housekeeping.isDue(after, startedAt)) yield* housekeeping.run(after, leader?.replicators ?? null)
  if (!replica.outbox.isEmpty) yield* replica.outbox.flush()
  metrics.turned(before, after)
  metrics.turnSeconds.observe((now() - startedAt) / 1000)
  if (replica.leaderTracker.observe(before, after)) yield* logLeader(after)
}

const logLeader = (state: RaftState): Effect.Effect<void> =>
  Effect.annotateLogs(Effect.logInfo(`following ${leaderOf(state)} in term ${state.term}`), { term: state.term })

/**
 * The result of an I/O task: true if its disk sync continues in the background. A task that has to wait returns the
 * result as an effect.
 */
type TaskResult = boolean | Effect.Effect<boolean, LogStoreError | SnapshotStoreError>

const perform = (replica: Replica, leader: LeaderFibers | null, task: Task): TaskResult => {
  switch (task._tag) {
    case "Stepped":
      return sendBeforeWrite(replica, leader, task)
    case "Write":
      return write(replica, task)
    case "Written":
      return sendAfterWrite(replica, task)
  }
}

const sendBeforeWrite = (
  { outbox, snapshotSender }: Replica,
  leader: LeaderFibers | null,
  task: TaskOf<"Stepped">
): TaskResult => {
  const isBacklogged = sendMessages(outbox, leader?.replicators, task)
  const offers = task.actions.filter((action) => action._tag === "SendSnapshot")
  // Yield once, so that pending socket writes leave before the disk write blocks this thread.
  const mustYield = isBacklogged || outbox.links.hasUnflushedWrites?.() === true
  if (offers.length === 0) return mustYield && Effect.as(Effect.yieldNow, false)
  const offered = Effect.forEach(offers, ({ message, to }) => snapshotSender.offer(to, message), { discard: true })
  return Effect.as(mustYield ? Effect.andThen(offered, Effect.yieldNow) : offered, false)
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

/**
 * Writes to the log. A snapshot is installed in three steps: the file, then the log, then the state machine. After a
 * crash in between, the file is ahead of the log, and startup recovery completes the installation.
 */
const write = (
  { logWriter, snapshotFetcher }: Replica,
  { install, maySyncLater, write }: TaskOf<"Write">
): TaskResult => {
  if (write && !install && maySyncLater && logWriter.canSyncLater) return logWriter.writeAndSyncLater(write)
  const written = write ? logWriter.write(write) : Effect.void
  if (install === null) return Effect.as(written, false)
  return snapshotFetcher.persist(install.snapshot).pipe(
    Effect.andThen(written),
    Effect.andThen(Effect.sync(() => snapshotFetcher.replaceState())),
    Effect.as(false)
  )
}

const sendAfterWrite = (
  { electionTimer, outbox }: Replica,
  { arming, messages, state }: TaskOf<"Written">
): TaskResult => {
  for (const { message, to } of messages) outbox.post(to, { _tag: "Raft", message })
  const flushed = !outbox.isEmpty && Effect.mapEager(outbox.flush(), () => false)
  if (arming) electionTimer.reset(state, arming)
  return flushed
}
