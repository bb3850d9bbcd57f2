/**
 * Handlers for calls about the cluster itself: etcd's `Status`, `Alarm` and `MemberList`, and the gRPC health service.
 */
import { Effect } from "effect"
import { hash } from "node:crypto"
import type { NodeStatus } from "../../node/NodeStatus.ts"
import { type Backend, type Client, localHeader } from "./Backend.ts"
import { fromProblem, unsupported } from "./Errors.ts"
import { GrpcError } from "./grpc/GrpcError.ts"
import { type Methods, type Send, serverStreaming, unary } from "./grpc/Method.ts"
import * as Messages from "./Messages.ts"

/** The etcd release against which this port is tested. */
const etcdVersion = "3.4.0"

/** Derives etcd's numeric member ID from a node ID. The ID 0 means "no member". */
const memberId = (nodeId: string | null): bigint =>
  nodeId === null ? 0n : BigInt(`0x${hash("sha256", nodeId, "hex").slice(0, 15)}`) + 1n

const headerOf = (backend: Backend, { nodeId, term }: NodeStatus) =>
  Effect.map(localHeader(backend), (header) => ({ ...header, memberId: memberId(nodeId), raftTerm: BigInt(term) }))

const status = Effect.fnUntraced(function*(backend: Backend) {
  const own = yield* backend.node.status
  return {
    header: yield* headerOf(backend, own),
    version: etcdVersion,
    leader: memberId(own.leaderId),
    raftIndex: own.commitIndex,
    raftTerm: own.term,
    raftAppliedIndex: own.lastApplied,
    isLearner: own.role === "Learner"
  }
})

/** Lists the members. The client URL is omitted for a member that has no etcd port or has not yet connected. */
const memberList = Effect.fnUntraced(function*(backend: Backend, client: Client, isLinearizable: boolean) {
  if (isLinearizable) yield* Effect.mapError(backend.node.confirmLeader, fromProblem)
  const own = yield* backend.node.status
  const members = backend.node.compatPorts().map(({ etcd, nodeId }) => ({
    id: memberId(nodeId),
    name: nodeId,
    clientUrls: etcd === undefined ? [] : [Buffer.from(`${client.isEncrypted ? "https" : "http"}://${etcd}`)],
    isLearner: own.members.some((member) => member.nodeId === nodeId && !member.voter)
  }))
  return { header: yield* headerOf(backend, own), members }
})

/** The key that `etcdctl endpoint health` reads. */
export const healthKey = Buffer.from("health")

/**
 * Runs a read of `healthKey`. `etcdctl` takes etcd's exact "permission denied" error as proof of a quorum, so a denied
 * read fails with that error, but only after the leader is confirmed.
 */
export const probeHealth = <A>({ node }: Backend, read: Effect.Effect<A, GrpcError>): Effect.Effect<A, GrpcError> =>
  Effect.catchIf(read, ({ status }) => status === "permissionDenied", ({ message }) =>
    Effect.andThen(
      Effect.mapError(node.confirmLeader, fromProblem),
      Effect.fail(new GrpcError("permissionDenied", "etcdserver: permission denied", message))
    ))

const { notServing, serviceUnknown, serving } = Messages.servingStatuses

const healthPollMillis = 1_000

export const clusterCalls = (backend: Backend, recentStatus: Effect.Effect<NodeStatus>): Methods<Client> => {
  const health = (service: string) =>
    Effect.map(recentStatus, ({ isCaughtUp, leaderId, tooSlow }) => {
      if (service !== "") return serviceUnknown
      return leaderId !== null && isCaughtUp && tooSlow === null ? serving : notServing
    })
  const check = unary(Messages.HealthCheckRequest, Messages.HealthCheckResponse, ({ service }) =>
    service === ""
      ? Effect.map(health(service), (status) => ({ status }))
      : Effect.fail(new GrpcError("notFound", "unknown service")))
  const watch = serverStreaming(
    Messages.HealthCheckRequest,
    Messages.HealthCheckResponse,
    Effect.fnUntraced(function*({ service }: { readonly service: string }, send: Send<{ readonly status: number }>) {
      for (let sent = 0;; yield* Effect.sleep(healthPollMillis)) {
        const status = yield* health(service)
        if (status !== sent) yield* send({ status })
        sent = status
      }
    })
  )
  // `etcdctl endpoint health` lists the alarms. Holdfast has no alarms, so the list is empty and disarming is a no-op.
  const alarm = unary(
    Messages.AlarmRequest,
    Messages.HeaderResponse,
    ({ action }) =>
      action === Messages.alarmActions.get || action === Messages.alarmActions.deactivate
        ? Effect.succeed({ header: { revision: 1n } })
        : Effect.fail(unsupported("Alarms cannot be activated."))
  )
  return {
    "/grpc.health.v1.Health/Check": { ...check, kind: "public" },
    "/grpc.health.v1.Health/Watch": { ...watch, kind: "public" },
    "/etcdserverpb.Maintenance/Alarm": { ...alarm, kind: "public" },
    "/etcdserverpb.Maintenance/Status": unary(Messages.Empty, Messages.StatusResponse, () => status(backend)),
    "/etcdserverpb.Cluster/MemberList": unary(
      Messages.MemberListRequest,
      Messages.MemberListResponse,
      ({ linearizable }, client) => memberList(backend, client, linearizable)
    )
  }
}
