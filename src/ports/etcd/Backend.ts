/**
 * What the handlers of etcd calls depend on: the guarded lock service, and this node's own state.
 */
import { Effect } from "effect"
import type { SecureRandom } from "effect/crypto"
import type { Limits } from "../../api/Limits.ts"
import type { NotAllowed } from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import type { Budget } from "../../limiters/Budget.ts"
import { FifoSemaphore } from "../../limiters/FifoSemaphore.ts"
import type { SessionHash } from "../../lock/Identifiers.ts"
import type { LockQuery, LockQueryResult } from "../../lock/LockQuery.ts"
import type { Guard } from "../../server/access/AuthorizationGuard.ts"
import { type Caller, CurrentCaller } from "../../server/access/Caller.ts"
import type { LocalNode } from "../../server/LocalNodeState.ts"
import type { Locks } from "../../server/locks/Locks.ts"
import type { ReplyTo } from "../../server/locks/Propose.ts"
import type { OperationOf, OperationTag } from "../../server/locks/SessionOperations.ts"
import type { GrpcError } from "./grpc/GrpcError.ts"
import { sessionOf } from "./LeaseIds.ts"

export interface Backend {
  readonly locks: Locks["Service"]
  readonly node: LocalNode["Service"]
  /** The access control service, or null if permissions are not checked. */
  readonly guard: Guard["Service"] | null
  readonly limits: Limits
  readonly random: SecureRandom.SecureRandom["Service"]
  /** These limit the requests in progress that cover many keys, because a batch is evaluated without yielding. */
  readonly scans: Readonly<Record<"soleOneKey" | "oneKey" | "largeRange" | "manyKeys", FifoSemaphore>>
}

export const makeBackend = (services: Omit<Backend, "scans">): Backend => ({
  ...services,
  scans: {
    soleOneKey: new FifoSemaphore(128),
    oneKey: new FifoSemaphore(128),
    largeRange: new FifoSemaphore(16),
    manyKeys: new FifoSemaphore(2)
  }
})

/** The client that made a gRPC call, with the call's metadata. */
export interface Client {
  readonly caller: Caller
  /** The display name shown as the holder of the client's locks. */
  readonly label: string
  /** The call's `grpc-timeout`, or Infinity if the call has no deadline. */
  readonly timeoutMillis: number
  readonly isEncrypted: boolean
  /** Gives the call's connection one place in the queue for `scans.manyKeys`. Absent if there is no connection. */
  readonly scanSlot?: FifoSemaphore
  /** Lets one scan of the connection use `scans.soleOneKey`, and so pass the bursts of other connections. */
  readonly soleScan?: Budget
  /** Reserves a watch slot. Returns a function that releases the slot, or null if the watch limit is reached. */
  readonly reserveWatch: () => (() => void) | null
  /** Counts and logs a rejection that does not end the call. */
  readonly onRejected: (error: GrpcError) => void
}

export const leaseSession = ({ node }: Backend, { caller }: Client, lease: bigint): SessionHash =>
  sessionOf(lease, node.accountOf(caller))

/**
 * Executes a session operation as the client. Interrupting the effect only stops waiting for the reply. A grant is kept
 * after an interruption or a lost permission, because the client may already have read the grant from another node.
 */
export const perform = <Tag extends OperationTag>(
  { locks }: Backend,
  client: Client,
  session: SessionHash,
  operation: OperationOf<Tag>
): Effect.Effect<ReplyTo<Tag>, Problem | NotAllowed> =>
  asClient(client, locks.execute(operation, { session, keepsGrant: true }))

/** Runs an operation of the lock service with the client's permissions. */
export const asClient = <A, E>({ caller }: Client, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.provideService(effect, CurrentCaller, caller)

/** Queries this node's applied state, which may be stale. Permissions are not checked. */
export const queryLocal = <Query extends LockQuery>(
  { node }: Pick<Backend, "node">,
  query: Query
): Effect.Effect<Extract<LockQueryResult, Pick<Query, "_tag">>> => node.queryStale(query) as Effect.Effect<never>

/** Builds the header for a response that reads no keys. As in etcd, the header carries this node's local revision. */
export const localHeader = (backend: Backend): Effect.Effect<{ readonly revision: bigint }> =>
  Effect.map(
    queryLocal(backend, { _tag: "TouchedKeys", after: null }),
    ({ revision }) => ({ revision: BigInt(Math.max(1, revision)) })
  )
