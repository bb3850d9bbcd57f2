/**
 * Implements etcd's Lease service. Each lease is a Holdfast session, which lasts as long as its client renews it.
 */
import { Effect } from "effect"
import { SessionExpired } from "../../api/Problems.ts"
import { asClient, type Backend, type Client, leaseSession, localHeader, perform } from "./Backend.ts"
import { fromProblem, leaseNotFound } from "./Errors.ts"
import { GrpcError } from "./grpc/GrpcError.ts"
import { ownerOf, queueKey, randomLease } from "./LeaseIds.ts"

const seconds = (millis: number): number => Math.floor(millis / 1000)

const withHeader = <A extends object>(backend: Backend, response: A) =>
  Effect.map(localHeader(backend), (header) => ({ header, ...response }))

export const grantLease = Effect.fnUntraced(function*(backend: Backend, client: Client, ttlSeconds: number) {
  const { limits: { ttlMillisMax, ttlMillisMin }, random } = backend
  const ttlMs = Math.max(ttlSeconds * 1000, ttlMillisMin)
  if (ttlMs > ttlMillisMax) {
    const hint = `The limit is ${seconds(ttlMillisMax)} seconds (setting ttlMillisMax).`
    return yield* Effect.fail(new GrpcError("outOfRange", "etcdserver: too large lease TTL", hint))
  }
  const id = yield* randomLease(random)
  const operation = { _tag: "OpenSession", ttlMs, label: client.label } as const
  yield* Effect.mapError(perform(backend, client, leaseSession(backend, client, id), operation), fromProblem)
  return yield* withHeader(backend, { id, ttl: seconds(ttlMs) })
})

/** Renews a lease. As in etcd, the response has TTL 0 if the lease does not exist. */
export const renewLease = (backend: Backend, client: Client, id: bigint) =>
  perform(backend, client, leaseSession(backend, client, id), { _tag: "RenewSession" }).pipe(
    Effect.map(({ ttlMs }) => seconds(ttlMs)),
    Effect.catch((problem) =>
      problem instanceof SessionExpired ? Effect.succeed(0) : Effect.fail(fromProblem(problem))
    ),
    Effect.flatMap((ttl) => withHeader(backend, { id, ttl }))
  )

export const revokeLease = Effect.fnUntraced(function*(backend: Backend, client: Client, id: bigint) {
  const session = leaseSession(backend, client, id)
  // `EndSession` succeeds even for an unknown session, so check first.
  const found = yield* Effect.mapError(asClient(client, backend.locks.session(session)), fromProblem)
  if (found === null) return yield* Effect.fail(leaseNotFound())
  yield* Effect.mapError(perform(backend, client, session, { _tag: "EndSession" }), fromProblem)
  return yield* withHeader(backend, {})
})

/** Reports a lease's remaining time. As in etcd, the response has TTL -1 if the lease does not exist. */
export const leaseTimeToLive = Effect.fnUntraced(function*(
  backend: Backend,
  client: Client,
  { id, keys: withKeys }: { readonly id: bigint; readonly keys: boolean }
) {
  const session = leaseSession(backend, client, id)
  const found = yield* Effect.mapError(asClient(client, backend.locks.session(session)), fromProblem)
  if (found === null) return yield* withHeader(backend, { id, ttl: -1 })
  const queueOwner = ownerOf(session)
  const keys = (withKeys ? found.claims : []).map(({ key, lock, owner }) =>
    key === undefined && owner === queueOwner ? queueKey(lock, id) : Buffer.from(key ?? lock)
  )
  return yield* withHeader(backend, { id, ttl: seconds(found.expiresInMs), grantedTtl: seconds(found.ttlMs), keys })
})
