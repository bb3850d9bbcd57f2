/**
 * The Raft core as one pure function: `step(state, event)` returns the next state and the actions that the node must
 * perform, in order.
 *
 * The core reads no clock, draws no random numbers, logs nothing and does no I/O. The same state and event always
 * produce the same result.
 */
import type { Action } from "./Action.ts"
import * as AppendEntriesHandler from "./AppendEntriesHandler.ts"
import * as Bootstrap from "./Bootstrap.ts"
import * as Divergence from "./Divergence.ts"
import * as Election from "./Election.ts"
import type { Event } from "./Event.ts"
import * as InstallSnapshotHandler from "./InstallSnapshotHandler.ts"
import * as Leadership from "./Leadership.ts"
import * as LeadershipTransfer from "./LeadershipTransfer.ts"
import type { NodeId } from "./Membership.ts"
import * as NonMemberMessages from "./NonMemberMessages.ts"
import * as PeerConnectionEvents from "./PeerConnectionEvents.ts"
import type { RaftMessage } from "./RaftMessage.ts"
import { type Link, memberOf, type RaftState } from "./RaftState.ts"
import * as ReadIndex from "./ReadIndex.ts"
import * as Resignation from "./Resignation.ts"
import { nothing, type Step } from "./StepResult.ts"

export const step = (state: RaftState, event: Event): Step => {
  switch (event._tag) {
    case "Received":
      return receive(state, event.from, event.message)
    case "ElectionTimedOut":
      return event.arming === state.arming ? Election.timedOut(state, event.waitsForDisk) : nothing(state)
    case "LeaderSilent":
      return event.arming === state.arming ? Election.leaderSilent(state) : nothing(state)
    case "HeartbeatDue":
      return event.term === state.term ? Leadership.heartbeatDue(state) : nothing(state)
    case "AnnouncementDue":
      return event.term === state.term ? Leadership.heartbeat(state) : nothing(state)
    case "QuorumCheckDue":
      return event.term === state.term ? Leadership.checkQuorum(state) : nothing(state)
    case "Proposed":
      return Leadership.propose(state, event.bytes, event.time)
    case "ClockMoved":
      return Leadership.moveClock(state, event.bytes, event.time)
    case "TransferRequested":
      return LeadershipTransfer.request(state, event.to, event.extraChecks ?? 0)
    case "BootstrapRequested":
      return nothing(Bootstrap.request(state))
    case "BootstrapCanceled":
      return nothing(Bootstrap.cancel(state))
    case "ClusterFound":
      return nothing(Bootstrap.withdraw(state))
    case "ChangeRequested":
      return Leadership.changeRequested(state, event.change)
    case "ReadRequested":
      return ReadIndex.request(state, event.read)
    case "Persisted":
      return event.term === state.term ? Leadership.persisted(state, event.index) : nothing(state)
    case "DiskStalled":
      return event.term === state.term ? Resignation.diskStalled(state, event.condition) : nothing(state)
    case "CampaignReported":
      return Resignation.campaignReported(state, event.peer, event.by)
    case "SnapshotTaken":
      return Leadership.snapshotTaken(state, event.snapshot)
    case "SnapshotFailed":
      return Leadership.snapshotFailed(state, event.peer, event.index)
    case "Diverged":
      return Divergence.detected(state)
    case "RepairFetched":
      return Divergence.repair(state, event.snapshot)
    case "Repaired":
      return Divergence.repaired(state)
    case "HealthChanged":
      return nothing({ ...state, impairments: event.impairments })
    case "PeerConnected":
      return PeerConnectionEvents.connected(state, event.peer, linkOf(event))
    case "PeerDisconnected":
      return PeerConnectionEvents.disconnected(state, event.peer)
  }
}

const linkOf = ({ hasEntries, joins, listed, storeId }: Link): Link => ({ storeId, hasEntries, joins, listed })

/** Processes a batch of events. Omits actions that a later event in the batch has made obsolete. */
export const steps = (before: RaftState, events: Iterable<Event>): Step => {
  let state = before
  const actions: Array<Action> = []
  for (const event of events) {
    const [next, more] = step(state, event)
    state = next
    for (const action of more) actions.push(action)
  }
  // Without a change of the term no acknowledgement can be outdated.
  if (state.term === before.term) return [state, actions]
  return [state, actions.filter((action) => !isOutdatedAcknowledgement(state, action))]
}

// An acknowledgement of an older term may refer to entries that the same batch has replaced since.
const isOutdatedAcknowledgement = (state: RaftState, action: Action): boolean =>
  action._tag === "SendAfterSync" && action.message._tag === "Appended" && action.message.term < state.term

// A message from a non-member normally changes nothing, least of all the term. Otherwise a single removed node could
// disrupt the whole cluster.
const receive = (state: RaftState, from: NodeId, message: RaftMessage): Step => {
  if (!memberOf(state, from) && !NonMemberMessages.isAccepted(state, from, message)) return nothing(state)
  switch (message._tag) {
    case "RequestVote":
      return Election.onRequestVote(state, from, message)
    case "Vote":
      return Election.onVote(state, from, message)
    case "AppendEntries":
      return AppendEntriesHandler.onAppendEntries(state, from, message)
    case "InstallSnapshot":
      return InstallSnapshotHandler.onInstallSnapshot(state, from, message)
    case "Appended":
      return Leadership.onAppended(state, from, message)
    case "AppendRejected":
      return Leadership.onAppendRejected(state, from, message)
    case "TimeoutNow":
      return Election.onTimeoutNow(state, message)
  }
}
