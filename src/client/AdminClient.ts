/**
 * The client for cluster administration. It uses the first node that responds, and that node forwards leader-only
 * requests to the leader.
 *
 * Requests that change the cluster are never retried. If the response is lost, the call fails with `OutcomeUnknown`.
 */
import { Context, Effect, Layer, Result, type Scope, Stream } from "effect"
import type { RpcClientError } from "effect/rpc"
import type { HostAndPort } from "../api/Address.ts"
import type { ClientPage, ClientQuery, Losses, LossQuery } from "../api/ClientEndpoints.ts"
import type { Leadership, Members, SnapshotTaken, Status } from "../api/ClusterEndpoints.ts"
import type { Explanation, History } from "../api/ExplainAndHistorySchemas.ts"
import type { NodeId } from "../api/FieldSchemas.ts"
import type { LockPage } from "../api/LockEndpoints.ts"
import {
  type ChangeInProgress,
  type ChangeRefused,
  type NotAllowed,
  type NotFound,
  OutcomeUnknown,
  type SnapshotFailed,
  type Unavailable,
  type Unreadable
} from "../api/Problems.ts"
import {
  describeRpcError,
  isConnectionError,
  NoAnswer,
  NodeLost,
  type NoNodeAnswers,
  unreachableError
} from "./ClientErrors.ts"
import { connect, type RpcNode } from "./RpcNodeConnection.ts"
import { expandNodes } from "./transport/DnsDiscovery.ts"

type NotChanged = ChangeInProgress | ChangeRefused | NotAllowed | Unavailable

export class AdminClient extends Context.Service<AdminClient, {
  /** The address of the node in use, `host:port`. */
  readonly address: string
  readonly status: Effect.Effect<Status, NotAllowed | NodeLost>
  readonly members: Effect.Effect<Members, NotAllowed | NodeLost>
  /** Returns a page of the locks that have holders or waiters, ordered by name. */
  readonly listLocks: (
    options: { readonly prefix: string; readonly limit: number; readonly cursor: string | null }
  ) => Effect.Effect<LockPage, Unreadable | NotAllowed | NodeLost>
  readonly explainLock: (name: string) => Effect.Effect<Explanation, Unreadable | NotAllowed | NodeLost>
  readonly lockHistory: (name: string) => Effect.Effect<History, Unreadable | NotAllowed | NodeLost>
  readonly listClients: (query: ClientQuery) => Effect.Effect<ClientPage, NotAllowed | NodeLost>
  readonly lockLosses: (name: string) => Effect.Effect<Losses, NotAllowed | NodeLost>
  readonly listLosses: (query: Required<Omit<LossQuery, "name">>) => Effect.Effect<Losses, NotAllowed | NodeLost>
  readonly addMember: (member: { readonly nodeId: NodeId; readonly raft: string }) => Effect.Effect<void, NotChanged>
  readonly removeMember: (nodeId: NodeId) => Effect.Effect<void, NotFound | NotChanged>
  readonly transferLeadership: (to: NodeId | null) => Effect.Effect<Leadership, NotFound | NotChanged>
  readonly takeSnapshot: Effect.Effect<SnapshotTaken, SnapshotFailed | NotAllowed | NodeLost>
  readonly downloadSnapshot: Stream.Stream<Uint8Array, SnapshotFailed | NotAllowed | NodeLost>
}>()("client/AdminClient") {
  /** Creates an admin client for the given nodes. Fails if no node responds. */
  static readonly layer = (nodes: ReadonlyArray<HostAndPort>): Layer.Layer<AdminClient, NoNodeAnswers | NotAllowed> =>
    Layer.effect(AdminClient, Effect.map(Effect.flatMap(expandNodes(nodes), connectToAny), clientOf))
}

/** Connects to one node and returns its status. */
export const statusOf = (node: HostAndPort): Effect.Effect<Status, NoAnswer> =>
  Effect.scoped(Effect.map(connect(node), ({ status }) => status))

/**
 * A node's status and `goesBackTo`, which is the previous release if the node can be downgraded to it, and otherwise
 * null.
 */
export interface NodeStatusReport {
  readonly status: Status
  readonly goesBackTo?: string | null
}

export const statusReportOf = (node: HostAndPort): Effect.Effect<NodeStatusReport, NoAnswer> =>
  Effect.scoped(Effect.flatMap(connect(node), ({ address, rpc, status }) =>
    Effect.mapBoth(rpc.goesBackTo(), {
      onSuccess: (goesBackTo) => ({ status, goesBackTo }),
      onFailure: (error) => new NoAnswer({ address, why: describeRpcError(error) })
    })))

/**
 * Connects to the first node that can make progress or, if there is none, to the first node that responds. The
 * connection closes with the scope.
 */
export const connectToAny = Effect.fnUntraced(function*(
  nodes: ReadonlyArray<HostAndPort>
): Effect.fn.Return<RpcNode, NoNodeAnswers | NotAllowed, Scope.Scope> {
  const failures: Array<NoAnswer> = []
  let stalled: RpcNode | undefined
  for (const node of nodes) {
    const attempt = yield* Effect.result(connect(node))
    if (Result.isFailure(attempt)) failures.push(attempt.failure)
    else if (attempt.success.status.waitsFor === undefined) return attempt.success
    else stalled ??= attempt.success
  }
  return stalled ?? (yield* unreachableError(failures))
})

const clientOf = ({ address, rpc }: RpcNode): AdminClient["Service"] => {
  const read = orLost(address)
  const change = orUnknown(address)
  return {
    address,
    status: read(rpc.status()),
    members: read(rpc.members()),
    listLocks: ({ cursor, limit, prefix }) =>
      read(
        rpc.listLocks({ prefix, limit, consistency: "linearizable", ...(cursor === null ? undefined : { cursor }) })
      ),
    explainLock: (name) => read(rpc.explainLock({ name, consistency: "linearizable" })),
    lockHistory: (name) => read(rpc.lockHistory({ name, consistency: "linearizable" })),
    listClients: (query) => read(rpc.listClients(query)),
    lockLosses: (name) => read(rpc.lockLosses({ name })),
    listLosses: (query) => read(rpc.listLosses(query)),
    addMember: (member) => change(rpc.addMember(member)),
    removeMember: (nodeId) => change(rpc.removeMember({ nodeId })),
    transferLeadership: (to) => change(rpc.transferLeadership(to === null ? {} : { to })),
    takeSnapshot: read(rpc.takeSnapshot()),
    downloadSnapshot: Stream.catchIf(
      rpc.downloadSnapshot(),
      isConnectionError,
      (error) => Stream.fail(lost(address, error))
    )
  }
}

const lost = (address: string, error: unknown) => new NodeLost({ message: `${address}: ${describeRpcError(error)}` })

type WithoutConnectionError<E> = Exclude<E, RpcClientError.RpcClientError>

const orLost =
  (address: string) => <A, E>(call: Effect.Effect<A, E>): Effect.Effect<A, WithoutConnectionError<E> | NodeLost> =>
    Effect.mapError(
      call,
      (error) => isConnectionError(error) ? lost(address, error) : error as WithoutConnectionError<E>
    )

/** The timeout for a request that changes the cluster. It is longer than a node's own request timeout. */
const changeMillisMax = 30_000

const orUnknown =
  (address: string) =>
  <A, E>(call: Effect.Effect<A, E>): Effect.Effect<A, WithoutConnectionError<E> | OutcomeUnknown> => {
    const unknown = new OutcomeUnknown({
      detail: `The connection to ${address} was lost before the node responded. The change may or may not have ` +
        "been made: list the members before you retry."
    })
    return call.pipe(
      Effect.mapError((error) => isConnectionError(error) ? unknown : error as WithoutConnectionError<E>),
      Effect.catchDefect(() => Effect.fail(unknown)),
      Effect.timeoutOrElse({ duration: changeMillisMax, orElse: () => Effect.fail(unknown) })
    )
  }
