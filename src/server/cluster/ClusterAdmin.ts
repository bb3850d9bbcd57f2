/**
 * Cluster administration for HTTP and RPC: membership changes, leadership transfers and snapshots.
 *
 * This node serves reads from its own state, and forwards changes to the leader. A change succeeds once it is
 * committed. After `OutcomeUnknown`, the operator should list the members before retrying. The API's schemas have
 * validated the input.
 */
import { Clock, Context, Effect, Layer, Stream } from "effect"
import type { Leadership, Members, NewMember, SnapshotTaken, Transfer } from "../../api/ClusterEndpoints.ts"
import {
  ChangeInProgress,
  ChangeRefused,
  NoLeader,
  NotFound,
  OutcomeUnknown,
  type RefusalReason,
  SnapshotFailed,
  type Unavailable
} from "../../api/Problems.ts"
import type { InitResult } from "../../node/ClusterInit.ts"
import { SnapshotRefused } from "../../node/NodeErrors.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { NodeId } from "../../raft/Membership.ts"
import type { SnapshotStoreError } from "../../storage/SnapshotStore.ts"
import type { AdminOutcome, AdminRefusal, AdminRequest } from "../../transport/AdminRequest.ts"
import { orUnavailable, withDiagnosis } from "../locks/ErrorMapping.ts"
import { Traffic } from "../metrics/TrafficCounters.ts"
import { ClusterStatus } from "./ClusterStatus.ts"

export class ClusterAdmin extends Context.Service<ClusterAdmin, {
  readonly members: Effect.Effect<Members>
  /** Creates a cluster if this node and all its peers have no data. Waits at most this long for their votes. */
  readonly init: (waitMillis: number) => Effect.Effect<InitResult>
  /**
   * Adds a node as a learner, which is later promoted to voter automatically. Succeeds without effect if the node is
   * already a member at this address. Fails with `already-member` if the node is a member at another address, and with
   * `address-in-use` if another member has this address.
   */
  readonly addMember: (member: NewMember) => Effect.Effect<void, ChangeInProgress | ChangeRefused | Unavailable>
  /** Removes a member. Fails with `NotFound` if there is no such member, and with `last-voter` for the last voter. */
  readonly removeMember: (
    id: NodeId
  ) => Effect.Effect<void, NotFound | ChangeInProgress | ChangeRefused | Unavailable>
  /**
   * Transfers leadership and returns the new leader. Succeeds without effect if the target is already the leader.
   *
   * Fails with `not-a-voter` if the target is a learner. Fails with `unreachable` if the target cannot take over, or if
   * no target is given and no other voter can.
   */
  readonly transferLeadership: (
    transfer: Transfer
  ) => Effect.Effect<Leadership, NotFound | ChangeInProgress | ChangeRefused | Unavailable>
  /** Takes a snapshot of this node. Concurrent requests may share one snapshot. */
  readonly takeSnapshot: Effect.Effect<SnapshotTaken, SnapshotFailed>
  /** Takes a snapshot of this node and streams its file. Checksums let the reader detect truncation. */
  readonly downloadSnapshot: Effect.Effect<Stream.Stream<Uint8Array, SnapshotFailed>, SnapshotFailed>
}>()("server/ClusterAdmin") {
  static readonly layer = Layer.effect(ClusterAdmin, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const node = yield* RaftNode
  const { status } = yield* ClusterStatus
  const traffic = yield* Traffic
  const recordBackup = Effect.map(Clock.currentTimeMillis, (now) => void (traffic.backupMillis = now))
  const administer = (request: AdminRequest) =>
    withDiagnosis(
      node,
      orUnavailable(Effect.flatMap(node.administer(request), (outcome) => toResult(request, outcome)))
    )
  // A node without a leader still serves backups, because it may be the only survivor.
  const takeBackup = Effect.suspend(() => {
    const message = backupObstacle(node.freshness)
    return message === null ? node.takeSnapshot : Effect.fail(new SnapshotRefused({ message }))
  })
  return ClusterAdmin.of({
    members: Effect.map(status, ({ leaderId, members }) => ({ leaderId, members })),
    init: node.init,
    addMember: ({ nodeId, raft }) =>
      Effect.asVoid(administer({ _tag: "Change", change: { _tag: "AddLearner", nodeId: NodeId.make(nodeId), raft } }))
        .pipe(orDieOfNotFound),
    removeMember: (id) => Effect.asVoid(administer({ _tag: "Change", change: { _tag: "Remove", nodeId: id } })),
    transferLeadership: ({ to }) => administer({ _tag: "Transfer", to: to === undefined ? null : NodeId.make(to) }),
    takeSnapshot: Effect.mapBoth(node.takeSnapshot, {
      onSuccess: ({ bytes, snapshot: { index } }) => ({ index, bytes }),
      onFailure: snapshotFailed
    }),
    downloadSnapshot: Effect.mapBoth(takeBackup, {
      onSuccess: (stored) => Stream.onEnd(Stream.mapError(node.readSnapshot(stored), snapshotFailed), recordBackup),
      onFailure: snapshotFailed
    })
  })
})

const backupObstacle = ({ isKnown, staleness }: RaftNode["Service"]["freshness"]): string | null => {
  if (staleness === "behind") return "this node is behind its leader; use another node"
  // Only a leader can tell the node which of the entries after its last snapshot to apply.
  return isKnown ? null : "this node has not caught up with a leader since it started; use another node, or stop " +
    "this one and run `holdfast snapshot save FILE --data-dir DIR`"
}

const toResult = (
  request: AdminRequest,
  outcome: AdminOutcome
): Effect.Effect<Leadership, ChangeInProgress | ChangeRefused | NotFound | NoLeader | OutcomeUnknown> => {
  switch (outcome._tag) {
    case "Done":
      return Effect.succeed({ leaderId: outcome.leaderId, term: outcome.term })
    case "Refused":
      return Effect.fail(toProblem(request, outcome.reason))
    case "NotLeader":
    case "NoLeader":
      return Effect.fail(new NoLeader({}))
    case "Unknown":
      return Effect.fail(new OutcomeUnknown({ detail: unknownOutcome[request._tag] }))
  }
}

const unknownOutcome = {
  Change: "The leader was lost before the outcome was known. List the members before you retry.",
  Transfer: "The outcome is unknown. Check which node is the leader before you retry."
} as const

const toProblem = (request: AdminRequest, reason: AdminRefusal): ChangeInProgress | ChangeRefused | NotFound => {
  if (reason === "in-progress") return new ChangeInProgress({})
  if (reason === "no-such-member") {
    return new NotFound({ detail: `${targetOf(request)} is not a member of this cluster.` })
  }
  return new ChangeRefused({ reason, detail: details[reason](targetOf(request)) })
}

const targetOf = (request: AdminRequest): string =>
  request._tag === "Change" ? request.change.nodeId : request.to ?? "Another node"

const details: Record<RefusalReason, (target: string) => string> = {
  "last-voter": (target) =>
    `Without ${target}, the reachable voters would not form a quorum, and the cluster would become unavailable.`,
  "already-member": (target) => `${target} is already a member, at another address. Remove it before you add it again.`,
  "address-in-use": () => "Another member has this address.",
  "not-a-voter": (target) => `${target} is a learner, and a learner cannot become leader.`,
  unreachable: (target) => `${target} cannot take over: it is not connected, or has not caught up in time.`
}

const snapshotFailed = ({ message }: SnapshotStoreError | SnapshotRefused) => new SnapshotFailed({ detail: message })

/** Removes `NotFound` from the error type, because adding a member cannot fail with that error. */
const orDieOfNotFound = <A, E>(effect: Effect.Effect<A, E | NotFound>) =>
  Effect.catchTag(effect as Effect.Effect<A, NotFound>, "NotFound", Effect.die) as Effect.Effect<
    A,
    Exclude<E, NotFound>
  >
