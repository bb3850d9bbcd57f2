/**
 * A turn is one iteration of a node's main loop. This generator feeds a batch of events to the Raft core and yields I/O
 * tasks. The caller completes each task before taking the next, and only the caller waits for the network or disk.
 *
 * This module thus defines the order that Raft's safety requires (figure 2; dissertation §10.2.1). First, send the
 * messages that do not depend on the disk. Next, write everything in one transaction. Finally, send the messages that
 * require the write to be durable.
 */
import type { Action } from "../raft/Action.ts"
import type { Entry, LogIndex, Position } from "../raft/Entry.ts"
import * as RaftCore from "../raft/RaftCore.ts"
import { isLeading, type RaftState } from "../raft/RaftState.ts"
import { andThen, nothing, type Step } from "../raft/StepResult.ts"
import type { LogWrite } from "../storage/LogStore.ts"
import type { Command } from "./Command.ts"
import type { TurnInput } from "./Dispatcher.ts"
import type { Replica } from "./ReplicaAssembly.ts"
import type { Pending } from "./requests/PendingRequests.ts"

type ActionOf<Tag extends Action["_tag"]> = Extract<Action, { readonly _tag: Tag }>

export type Task =
  /** The Raft core has produced a new state. Send the messages that need not wait for the disk write. */
  | { readonly _tag: "Stepped"; readonly state: RaftState; readonly actions: ReadonlyArray<Action> }
  /**
   * Persist the snapshot, then the log, and load the snapshot's state, all before the next task. If `maySyncLater` is
   * set, the caller may continue before the sync completes. In that case the caller resumes the generator with true,
   * and enqueues `Persisted` after the sync.
   */
  | {
    readonly _tag: "Write"
    readonly write: LogWrite | null
    readonly install: ActionOf<"InstallSnapshot"> | null
    readonly maySyncLater: boolean
  }
  /** The disk write is durable. Send the messages that were waiting for the write. */
  | {
    readonly _tag: "Written"
    readonly state: RaftState
    readonly messages: ReadonlyArray<ActionOf<"SendAfterSync">>
    readonly arming: ActionOf<"ArmElectionTimer"> | undefined
  }

export type TaskOf<Tag extends Task["_tag"]> = Extract<Task, { readonly _tag: Tag }>

type Tasks = Generator<Task, RaftState, boolean | undefined>

export function* turn(replica: Replica, before: RaftState, input: TurnInput): Tasks {
  const { administration, applier, proposer, reads, router } = replica
  proposer.advanceClock(before)
  const stepped = RaftCore.steps(before, input.events)
  const [state] = stepped
  if (before.role !== state.role) handleLeadershipChange(replica, before, state)
  replica.env.traces?.acknowledged(state)
  // Older requests go first. The retries can include the new requests, so the set keeps each from being sent twice.
  const retries = router.retries(before, state, input.isRetryDue, applier.term)
  const requests = retries.length === 0 ? input.submitted : [...new Set([...retries, ...input.submitted])]
  const accepted = requests.length === 0 ? [] : router.route(state, requests)
  let after = yield* execute(replica, administration.advance(serve(replica, stepped, accepted, input.isTickDue)))
  while (reads.hasConfirmed) {
    const blocked = reads.answer(proposer.time)
    if (blocked.length === 0) break
    after = yield* execute(replica, tickBeforeReads(replica, after, blocked))
  }
  replica.requests.notifySettled()
  replica.leaderTracker.applied(applier.index)
  return after
}

/**
 * Starts the replicated clock when this node becomes leader, and drops the leader's pending work when it steps down.
 */
const handleLeadershipChange = (replica: Replica, before: RaftState, after: RaftState): void => {
  if (before.term === after.term && isLeading(before) === isLeading(after)) return
  if (isLeading(after)) replica.proposer.startClock(after)
  if (!isLeading(before)) return
  replica.reads.clear()
  replica.router.stepDown()
  replica.memoryQuota.clear()
}

/** On a leader, appends the accepted commands to the log and starts one ReadIndex round for all accepted queries. */
const serve = (
  { proposer, reads }: Replica,
  stepped: Step,
  accepted: ReadonlyArray<Pending>,
  isTickDue: boolean
): Step => {
  if (!isLeading(stepped[0]) || (accepted.length === 0 && !isTickDue)) return stepped
  const commands: Array<Command> = []
  const queries: Array<string> = []
  for (const { operation, request } of accepted) {
    if ("command" in operation) commands.push(operation.command)
    else queries.push(request)
  }
  const proposed = proposer.propose(stepped, commands, isTickDue)
  return queries.length > 0 ? andThen(proposed, (state) => reads.begin(state, queries)) : proposed
}

/**
 * Makes reads wait for a tick (an empty entry) when an expiry deadline has passed. A read cannot expire a lease itself;
 * only a log entry can.
 */
const tickBeforeReads = ({ proposer, reads }: Replica, state: RaftState, blocked: ReadonlyArray<string>): Step => {
  if (!isLeading(state)) return nothing(state)
  const step = proposer.tickIfBehind(state)
  reads.deferUntil(step[0].log.lastIndex, blocked)
  return step
}

/** Executes the Raft core's actions, including the follow-up actions that the completed disk write triggers. */
function* execute(replica: Replica, step: Step): Tasks {
  let [state, actions] = step
  const executed: Array<Action> = []
  while (actions.length > 0) {
    yield { _tag: "Stepped", state, actions }
    executed.push(...actions)
    const write = logWriteOf(replica, actions)
    const install = actions.findLast((action) => action._tag === "InstallSnapshot") ?? null
    if (write === null && install === null) break
    // Requests whose entries are already committed need not wait for this write.
    if (isLeading(state)) replica.applier.apply(state)
    const syncsLater = yield { _tag: "Write", write, install, maySyncLater: maySyncLater(state, actions) }
    if (install) {
      replica.snapshotter.installed()
      replica.applier.skipTo(install.snapshot)
    }
    if (syncsLater) break
    const synced = RaftCore.step(state, { _tag: "Persisted", term: state.term, index: state.log.lastIndex })
    state = synced[0]
    actions = synced[1]
  }
  replica.state = state
  yield {
    _tag: "Written",
    state,
    messages: executed.filter((action) => action._tag === "SendAfterSync"),
    // Only the last timer reset of a turn matters.
    arming: executed.findLast((action) => action._tag === "ArmElectionTimer")
  }
  replica.reads.confirm(executed)
  replica.applier.apply(state)
  replica.snapshotFetcher.release()
  return state
}

/**
 * Whether the disk sync may run in the background. That is safe if no outgoing message depends on the data being
 * durable, as when a leader only appends to its log. The followers may even commit the entries before the leader's sync
 * completes (dissertation §10.2.1).
 *
 * The first entry of a leader's term is always synced immediately, because it may be the entry that bootstraps the
 * cluster. That entry records the store IDs of the nodes connected at the time. Suppose that the leader crashed and the
 * entry survived only on a node that connected later. That node could not campaign, since its store ID is not recorded.
 * Its nonempty log would also prevent the other nodes from bootstrapping again.
 */
const maySyncLater = (state: RaftState, actions: ReadonlyArray<Action>): boolean =>
  isLeading(state) && state.role.persisted >= state.role.opening && actions.every(({ _tag }) => appendOnly.has(_tag))

const appendOnly: ReadonlySet<Action["_tag"]> = new Set(["PersistEntries", "Send", "Commit", "ConfirmRead"])

/** Combines the actions into one write. A later truncation also removes earlier entries of the same batch. */
const logWriteOf = ({ staleStores }: Replica, actions: ReadonlyArray<Action>): LogWrite | null => {
  let hardState: LogWrite["hardState"] = null
  let reset: Position | null = null
  let compactTo: LogIndex | null = null
  const entries: Array<Entry> = []
  for (const action of actions) {
    if (action._tag === "PersistHardState") hardState = action.hardState
    if (action._tag === "InstallSnapshot" && !action.keepsLog) {
      // The log lacks the snapshot's last entry, so it restarts after that entry (figure 13, step 7).
      const { index, term, time } = action.snapshot
      reset = { index, term, time }
      entries.length = 0
    }
    if (action._tag === "CompactLog") compactTo = action.to
    if (action._tag !== "PersistEntries") continue
    const from = action.entries[0]!.index
    while (entries.length > 0 && entries.at(-1)!.index >= from) entries.pop()
    entries.push(...action.entries)
  }
  const isEmpty = !hardState && entries.length === 0 && !reset && compactTo === null
  return isEmpty ? null : { hardState, reset, entries, compactTo, peers: staleStores.takeUnwritten() }
}
