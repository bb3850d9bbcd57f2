/**
 * A turn is one iteration of a node's main loop. This generator feeds a batch of events to the Raft core and yields I/O
 * tasks. The caller completes each task before taking the next. No task waits for the disk.
 *
 * Messages that do not depend on the disk are sent at once (dissertation §10.2.1). Changes to the durable state enter
 * the write queue, which holds back the messages that depend on them (figure 2).
 */
import type { Action } from "../raft/Action.ts"
import * as RaftCore from "../raft/RaftCore.ts"
import { isLeading, type RaftState } from "../raft/RaftState.ts"
import { andThen, nothing, type Step } from "../raft/StepResult.ts"
import type { Command } from "./Command.ts"
import type { TurnInput } from "./Dispatcher.ts"
import type { Replica } from "./ReplicaAssembly.ts"
import type { Pending } from "./requests/PendingRequests.ts"
import type { HeldMessage } from "./WriteQueue.ts"

export type Task =
  /** The Raft core has produced a new state. Send the messages that do not depend on the disk. */
  | { readonly _tag: "Stepped"; readonly state: RaftState; readonly actions: ReadonlyArray<Action> }
  /** The changes are in the write queue. Start writing them, and send the messages that the queue did not hold back. */
  | {
    readonly _tag: "Queued"
    readonly state: RaftState
    readonly messages: ReadonlyArray<HeldMessage>
    readonly arming: Extract<Action, { readonly _tag: "ArmElectionTimer" }> | undefined
    /** A received snapshot, whose state must replace that of the lock store. */
    readonly install: Extract<Action, { readonly _tag: "InstallSnapshot" }> | undefined
  }

export type TaskOf<Tag extends Task["_tag"]> = Extract<Task, { readonly _tag: Tag }>

type Tasks = Generator<Task, RaftState, void>

export function* turn(replica: Replica, before: RaftState, input: TurnInput): Tasks {
  const { administration, applier, proposer, reads } = replica
  proposer.advanceClock(before)
  const stepped = RaftCore.steps(before, replica.writes.filterEvents(input.events))
  const [state] = stepped
  if (before.role !== state.role) handleLeadershipChange(replica, before, state)
  replica.env.traces?.acknowledged(state)
  const accepted = state.isDiverged ? rejectAll(replica, state, input) : route(replica, before, state, input)
  let after = yield* execute(replica, administration.advance(serve(replica, stepped, accepted, input.isTickDue)))
  while (reads.hasConfirmed) {
    const blocked = reads.answer(proposer.time)
    if (blocked.length === 0) break
    after = yield* execute(replica, tickBeforeReads(replica, after, blocked))
  }
  replica.requests.notifySettled()
  replica.freshness.applied(applier.index)
  return after
}

/** Routes new requests and retries. Returns those that this node must execute as leader. */
const route = (
  { applier, renewalMerger, router, waiterBatcher }: Replica,
  before: RaftState,
  state: RaftState,
  input: TurnInput
): ReadonlyArray<Pending> => {
  // Older requests go first. The retries can include the new requests, so the set keeps each from being sent twice.
  const retries = router.retries(before, state, input.isRetryDue, applier.term)
  const arrived = retries.length === 0 ? input.submitted : [...new Set([...retries, ...input.submitted])]
  const requests = waiterBatcher.next(state, renewalMerger.next(state, arrived, input.isTickDue))
  return requests.length === 0 ? requests : router.route(state, requests)
}

/**
 * A diverged node does not even forward requests, because it has authorized them with its own state. They fail as if
 * there were no leader, so that clients move to another node.
 */
const rejectAll = ({ requests, router }: Replica, state: RaftState, input: TurnInput): ReadonlyArray<Pending> => {
  router.route(state, input.submitted.filter(({ origin }) => origin !== null))
  while (requests.expire(Infinity, null));
  return []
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

/** Executes the Raft core's actions. */
function* execute(replica: Replica, [state, actions]: Step): Tasks {
  const { applier, writes } = replica
  if (actions.length > 0) yield { _tag: "Stepped", state, actions }
  replica.state = state
  const install = actions.findLast((action) => action._tag === "InstallSnapshot")
  // Only the last timer reset of a turn matters.
  const arming = actions.findLast((action) => action._tag === "ArmElectionTimer")
  const messages = writes.add(state, actions)
  if (!writes.isInstalling) replica.snapshotFetcher.release()
  yield { _tag: "Queued", state, messages, arming, install }
  if (install) {
    replica.snapshotter.installed()
    applier.skipTo(install.snapshot)
  }
  replica.reads.confirm(actions)
  // A committed entry is durable on a quorum, so it need not be durable here.
  applier.apply(state)
  return state
}
