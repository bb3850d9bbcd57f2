/**
 * The client of an operator. It uses the first of the given nodes that answers; that node forwards to the leader what
 * only the leader can do.
 *
 * If the answer to a change is lost, the client does not send the change again: it fails with `OutcomeUnknown`.
 */
import { Context, Effect, Layer, Result, type Scope, Stream } from "effect"
import type { RpcClientError } from "effect/rpc"
import type { HostAndPort } from "../api/Address.ts"
import { firstRelease, type Leadership, type Members, type SnapshotTaken, type Status } from "../api/Cluster.ts"
import type { NodeId } from "../api/Fields.ts"
import type { NotAllowed } from "../api/LaterProblems.ts"
import type { Explanation, History } from "../api/LockInsight.ts"
import type { LockPage } from "../api/Locks.ts"
import {
  type ChangeInProgress,
  type ChangeRefused,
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
import { connect, type RpcNode } from "./RpcNode.ts"
import { expandNodes } from "./transport/NodeResolution.ts"

type NotChanged = ChangeInProgress | ChangeRefused | NotAllowed | Unavailable

export class AdminClient extends Context.Service<AdminClient, {
  /** The address of the node in use, `host:port`. */
  readonly address: string
  readonly status: Effect.Effect<Status, NotAllowed | NodeLost>
  readonly members: Effect.Effect<Members, NotAllowed | NodeLost>
  /** A page of the locks that are held or waited for, ordered by name. */
  readonly listLocks: (
    options: { readonly prefix: string; readonly limit: number; readonly cursor: string | null }
  ) => Effect.Effect<LockPage, Unreadable | NotAllowed | NodeLost>
  readonly explainLock: (name: string) => Effect.Effect<Explanation, Unreadable | NotAllowed | NodeLost>
  readonly lockHistory: (name: string) => Effect.Effect<History, Unreadable | NotAllowed | NodeLost>
  readonly addMember: (member: { readonly nodeId: NodeId; readonly raft: string }) => Effect.Effect<void, NotChanged>
  readonly removeMember: (nodeId: NodeId) => Effect.Effect<void, NotFound | NotChanged>
  readonly transferLeadership: (to: NodeId | null) => Effect.Effect<Leadership, NotFound | NotChanged>
  readonly takeSnapshot: Effect.Effect<SnapshotTaken, SnapshotFailed | NotAllowed | NodeLost>
  readonly downloadSnapshot: Stream.Stream<Uint8Array, SnapshotFailed | NotAllowed | NodeLost>
}>()("client/AdminClient") {
  /** Fails if none of the nodes answers. */
  static readonly layer = (nodes: ReadonlyArray<HostAndPort>): Layer.Layer<AdminClient, NoNodeAnswers | NotAllowed> =>
    Layer.effect(AdminClient, Effect.map(Effect.flatMap(expandNodes(nodes), connectToAny), clientOf))
}

/** The status of one node, as it reports it. */
export const statusOf = (node: HostAndPort): Effect.Effect<Status, NoAnswer> =>
  Effect.scoped(Effect.map(connect(node), ({ status }) => status))

/**
 * The earlier release to which the node could go back; null if there is none. Nodes of the first release do not
 * report it.
 */
export interface NodeStatusReport {
  readonly status: Status
  readonly goesBackTo?: string | null
}

export const statusReportOf = (node: HostAndPort): Effect.Effect<NodeStatusReport, NoAnswer> =>
  Effect.scoped(Effect.flatMap(connect(node), ({ address, rpc, status }) =>
    status.version === firstRelease
      ? Effect.succeed({ status })
      : Effect.mapBoth(rpc.goesBackTo(), {
        onSuccess: (goesBackTo) => ({ status, goesBackTo }),
        onFailure: (error) => new NoAnswer({ address, why: describeRpcError(error) })
      })))

/** Tries one node after the other. The connection lasts as long as the scope. */
export const connectToAny = Effect.fnUntraced(function*(
  nodes: ReadonlyArray<HostAndPort>
): Effect.fn.Return<RpcNode, NoNodeAnswers | NotAllowed, Scope.Scope> {
  const silent: Array<NoAnswer> = []
  for (const node of nodes) {
    const attempt = yield* Effect.result(connect(node))
    if (Result.isSuccess(attempt)) return attempt.success
    silent.push(attempt.failure)
  }
  return yield* unreachableError(silent)
})

const clientOf = ({ address, rpc }: RpcNode): AdminClient["Service"] => {
  const question = orLost(address)
  const change = orUnknown(address)
  return {
    address,
    status: question(rpc.status()),
    members: question(rpc.members()),
    listLocks: ({ cursor, limit, prefix }) =>
      question(
        rpc.listLocks({ prefix, limit, consistency: "linearizable", ...(cursor === null ? undefined : { cursor }) })
      ),
    explainLock: (name) => question(rpc.explainLock({ name, consistency: "linearizable" })),
    lockHistory: (name) => question(rpc.lockHistory({ name, consistency: "linearizable" })),
    addMember: (member) => change(rpc.addMember(member)),
    removeMember: (nodeId) => change(rpc.removeMember({ nodeId })),
    transferLeadership: (to) => change(rpc.transferLeadership(to === null ? {} : { to })),
    takeSnapshot: question(rpc.takeSnapshot()),
    downloadSnapshot: Stream.catchIf(
      rpc.downloadSnapshot(),
      isConnectionError,
      (error) => Stream.fail(lost(address, error))
    )
  }
}

const lost = (address: string, error: unknown) => new NodeLost({ message: `${address}: ${describeRpcError(error)}` })

type Answered<E> = Exclude<E, RpcClientError.RpcClientError>

const orLost = (address: string) => <A, E>(asked: Effect.Effect<A, E>): Effect.Effect<A, Answered<E> | NodeLost> =>
  Effect.mapError(asked, (error) => isConnectionError(error) ? lost(address, error) : error as Answered<E>)

/** Longer than a node takes to give up and say so. */
const changeMillisMax = 30_000

const orUnknown =
  (address: string) => <A, E>(asked: Effect.Effect<A, E>): Effect.Effect<A, Answered<E> | OutcomeUnknown> => {
    const unknown = new OutcomeUnknown({
      detail: `${address} was lost before it answered. The change may or may not have been made: list the members ` +
        "before you ask again."
    })
    return asked.pipe(
      Effect.mapError((error) => isConnectionError(error) ? unknown : error as Answered<E>),
      Effect.catchDefect(() => Effect.fail(unknown)),
      Effect.timeoutOrElse({ duration: changeMillisMax, orElse: () => Effect.fail(unknown) })
    )
  }
