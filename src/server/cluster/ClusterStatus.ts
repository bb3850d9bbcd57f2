/**
 * Reports the cluster status as this node sees it. No other node is contacted, so the status is cheap to read and
 * available without a leader, but may be stale.
 */
import { Context, Effect, Layer } from "effect"
import { downgradeTargetFor, type Status } from "../../api/ClusterEndpoints.ts"
import { version } from "../../config/ReleaseVersion.ts"
import type { NodeStatus } from "../../node/NodeStatus.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { ClientDrain } from "../streams/ClientDrain.ts"
import * as OperatorView from "./OperatorView.ts"

export class ClusterStatus extends Context.Service<ClusterStatus, {
  readonly status: Effect.Effect<Status>
  /** The reason why this node is not ready, or null if it has a leader, has caught up and is not too slow. */
  readonly unready: Effect.Effect<string | null>
  /** The age of this node's state in milliseconds; 0 only while the state is current. */
  readonly age: Effect.Effect<number>
  /** The previous release if this node can be downgraded to it, and otherwise null. */
  readonly downgradeTarget: Effect.Effect<string | null>
}>()("server/ClusterStatus") {
  static readonly layer = Layer.effect(ClusterStatus, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const [node, drain, view] = [yield* RaftNode, yield* ClientDrain, yield* OperatorView.make]
  return ClusterStatus.of({
    status: Effect.map(view.status, statusOf),
    unready: Effect.map(node.status, ({ isCaughtUp, leaderId, stalled, tooSlow, waitsFor }) => {
      if (drain.isActive()) return draining
      return leaderId !== null && isCaughtUp && stalled === null ? tooSlow : waitsFor ?? tooSlow ?? notReady
    }),
    age: Effect.map(node.status, ({ ageMillis }) => ageMillis),
    downgradeTarget: Effect.map(node.status, ({ stateFormat }) => downgradeTargetFor(stateFormat))
  })
})

const draining = "This node is stopping; use another node."
const notReady = "This node has no leader, or has not caught up with it."

const states = {
  Leader: "LEADER",
  Follower: "FOLLOWER",
  Candidate: "CANDIDATE",
  PreCandidate: "PRE_CANDIDATE",
  Learner: "LEARNER"
} as const

export const stateOf = ({ role }: NodeStatus): Status["state"] => states[role]

const statusOf = ({ heldBackMillis, members, role, upMillis, waitsFor, ...status }: NodeStatus): Status => ({
  nodeId: status.nodeId,
  state: states[role],
  term: status.term,
  leaderId: status.leaderId,
  commitIndex: status.commitIndex,
  lastApplied: status.lastApplied,
  lastLogIndex: status.lastLogIndex,
  members: members.map((member) => ({ ...member, self: member.nodeId === status.nodeId })),
  uptimeMs: upMillis,
  version,
  ...(status.clusterId === null ? undefined : { clusterId: status.clusterId }),
  ...(waitsFor === null ? undefined : { waitsFor }),
  ...diagnosesOf(status),
  ...(heldBackMillis === 0 ? undefined : { grantsInMs: heldBackMillis }),
  ...memoryOf(status.memory)
})

export const diagnosesOf = ({ diagnoses }: Pick<NodeStatus, "diagnoses">): Pick<Status, "diagnoses"> =>
  diagnoses.length === 0 ? {} : { diagnoses }

const memoryOf = ({ maxBytes, usedBytes }: NodeStatus["memory"]) =>
  maxBytes === null ? undefined : { memory: { usedBytes, maxBytes } }
