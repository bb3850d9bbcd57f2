/**
 * What the handlers of etcd calls depend on: the guarded lock service, and this node's own state.
 */
import { Effect, Semaphore } from "effect"
import type { SecureRandom } from "effect/crypto"
import type { Limits } from "../../api/Limits.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import type { NotAllowed } from "../../api/VersionedProblems.ts"
import type { SessionHash } from "../../lock/Identifiers.ts"
import type { LockAnswer, LockQuery } from "../../lock/LockQuery.ts"
import type { LockReply } from "../../lock/LockReply.ts"
import { type Caller, CurrentCaller } from "../../server/access/Caller.ts"
import type { Guard } from "../../server/access/Guard.ts"
import type { LocalNode } from "../../server/LocalNode.ts"
import type { Locks } from "../../server/locks/Locks.ts"
import type { SessionOperation } from "../../server/locks/SessionOperations.ts"
import type { GrpcError } from "./grpc/GrpcError.ts"
import { sessionOf } from "./Leases.ts"

export interface Backend {
  readonly locks: Locks["Service"]
  readonly node: LocalNode["Service"]
  /** Null if every client may do everything. */
  readonly guard: Guard["Service"] | null
  readonly limits: Limits
  readonly random: SecureRandom.SecureRandom["Service"]
  /** Limits the expensive requests in flight, because the leader evaluates a whole batch of them without a pause. */
  readonly scans: Semaphore.Semaphore
}

const scansMax = 32

export const makeBackend = (services: Omit<Backend, "scans">): Backend => ({
  ...services,
  scans: Semaphore.makeUnsafe(scansMax)
})

/** The client of one call. */
export interface Client {
  readonly caller: Caller
  /** Shown as the holder of its locks. */
  readonly label: string
  /** The call's `grpc-timeout`; Infinity if it has none. */
  readonly timeoutMillis: number
  readonly isEncrypted: boolean
  /** Reserves one of the connection's watches. Returns the function that releases it, or null if none is left. */
  readonly reserveWatch: () => (() => void) | null
  /** Counts and logs a rejection that does not end the call. */
  readonly onRejected: (error: GrpcError) => void
}

export const leaseSession = ({ node }: Backend, { caller }: Client, lease: bigint): SessionHash =>
  sessionOf(lease, node.accountOf(caller))

/**
 * An interruption stops the wait for the reply. Neither that nor a lost permission withdraws a grant, because the
 * client may have read it at another node.
 */
export const perform = <Tag extends LockReply["_tag"]>(
  { locks }: Backend,
  client: Client,
  session: SessionHash,
  operation: SessionOperation
): Effect.Effect<Extract<LockReply, { readonly _tag: Tag }>, Problem | NotAllowed> =>
  asClient(client, locks.execute<Tag>(operation, { session, keepsGrant: true }))

/** Runs an operation of the lock service with the client's permissions. */
export const asClient = <A, E>({ caller }: Client, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.provideService(effect, CurrentCaller, caller)

/** Answers from what this node has applied, without a permission check. */
export const queryLocal = <Query extends LockQuery>(
  { node }: Pick<Backend, "node">,
  query: Query
): Effect.Effect<Extract<LockAnswer, Pick<Query, "_tag">>> => node.queryStale(query) as Effect.Effect<never>

/** The header of a response that does not depend on keys. As on etcd, it has this node's revision. */
export const localHeader = (backend: Backend): Effect.Effect<{ readonly revision: bigint }> =>
  Effect.map(
    queryLocal(backend, { _tag: "TouchedKeys", after: null }),
    ({ revision }) => ({ revision: BigInt(Math.max(1, revision)) })
  )
