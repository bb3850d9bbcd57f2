/**
 * Chaos clients that lock like etcd clients: each attempt gets a lease, creates its key in the lock's queue, and waits
 * until no key precedes it. A client uses either of two nodes at random, so one node may release what another granted.
 * Requests are not retried.
 */
import { Effect, Random } from "effect"
import { statuses } from "../../../../src/ports/etcd/grpc/GrpcError.ts"
import type { Message } from "../../../../src/ports/etcd/grpc/Protobuf.ts"
import { ownerOf, sessionOf } from "../../../../src/ports/etcd/LeaseIds.ts"
import * as Messages from "../../../../src/ports/etcd/Messages.ts"
import { open } from "../../../ports/etcd/support/RawEtcd.ts"
import type { Operation } from "../../../spec/history/Operation.ts"
import type { PortAddress } from "../../../support/Cluster.ts"
import type { ChaosContext } from "./HttpClient.ts"
import type { Grant } from "./ResponseHistory.ts"
import { contended, oneOf, within } from "./Workers.ts"

const ttlSeconds = 3
const holdMillisMax = 60
const responseMillisMax = 2_000
const pollMillis = 20
const byCreation = { sortTarget: Messages.sortTargets.create, sortOrder: Messages.sortOrders.ascend }

export const etcdWorker = Effect.fnUntraced(
  function*(context: ChaosContext, client: string, addresses: ReadonlyArray<PortAddress>) {
    while (!context.isOver) {
      // A node that is down or frozen accepts no connection. The next attempt picks other nodes.
      yield* Effect.flatMap(dial(addresses), (ask) => holdOnce(context, ask, client)).pipe(Effect.scoped, Effect.ignore)
      yield* Effect.sleep(yield* Random.nextIntBetween(0, holdMillisMax))
    }
  }
)

/** Sends one etcd request. Returns null if there is no response, in which case the outcome is unknown. */
type Ask = <A, S>(
  path: string,
  ask: Message<unknown, S>,
  said: S,
  answer: Message<A, never>,
  onLeaseNotFound?: () => void
) => Effect.Effect<A | null>

const dial = Effect.fnUntraced(function*(addresses: ReadonlyArray<PortAddress>) {
  const links = yield* Effect.forEach([1, 2], () =>
    Effect.flatMap(
      oneOf(addresses),
      ({ host, port }) => Effect.timeout(open(`${host}:${port}`), responseMillisMax)
    ))
  const ask: Ask = (path, ask, said, answer, onLeaseNotFound) =>
    Effect.flatMap(oneOf(links), ({ call }) => call(path, ask, said, answer)).pipe(
      Effect.tap(({ status }) => Effect.sync(() => status === statuses.notFound && onLeaseNotFound?.())),
      Effect.map((heard) => heard.status === 0 ? heard.answer : null),
      Effect.timeoutOrElse({ duration: responseMillisMax, orElse: () => Effect.succeed(null) })
    )
  return ask
})

interface Lease {
  readonly id: bigint
  /** The send time of the last successful renewal, in nanoseconds. The lease lasts at least its TTL from then. */
  renewedAt: number
}

const leftOf = ({ renewedAt }: Lease, now: number): number => Math.max(0, ttlSeconds * 1e3 - (now - renewedAt) / 1e6)

const holdOnce = Effect.fnUntraced(function*(context: ChaosContext, ask: Ask, client: string) {
  const renewedAt = context.recorder.now()
  const request = { ttl: ttlSeconds }
  const granted = yield* ask(`${leases}LeaseGrant`, Messages.LeaseGrantRequest, request, Messages.LeaseGrantResponse)
  if (granted === null) return
  const lease = { id: granted.id, renewedAt }
  const name = yield* oneOf(contended)
  const identity = { client, name, owner: ownerOf(sessionOf(lease.id, null)) }
  const token = yield* acquire(context, ask, identity, lease)
  if (token !== null) yield* use(context, ask, client, { name, owner: identity.owner, token }, lease)
  yield* ask(`${leases}LeaseRevoke`, Messages.LeaseRequest, { id: lease.id }, Messages.HeaderResponse)
})

const keys = "/etcdserverpb.KV/"
const leases = "/etcdserverpb.Lease/"

type Identity = Pick<Operation, "client" | "name" | "owner">

/** Returns the token, or null if the client gave up or the outcome is unknown. */
const acquire = Effect.fnUntraced(function*({ recorder }: ChaosContext, ask: Ask, identity: Identity, lease: Lease) {
  const start = recorder.now()
  const token = yield* enter(ask, identity.name, lease.id, () => {
    if (leftOf(lease, recorder.now()) > 0) recorder.fault("lost session", `${identity.client} lost its lease early`)
  })
  const end = recorder.now()
  const operation = { ...identity, op: "acquire", token, start, end } as const
  // A client that gives up may have been granted the lock at that very moment.
  recorder.note(
    token === null ? { ...operation, result: "unknown" } : { ...operation, result: "ok", leaseMs: leftOf(lease, end) }
  )
  return token
})

const enter = Effect.fnUntraced(function*(ask: Ask, name: string, lease: bigint, onLeaseNotFound: () => void) {
  const key = keyOf(name, lease)
  const queue = { key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`), limit: 1, ...byCreation }
  const create = { compare: [{ key, target: createRevision }], success: [{ put: { key, lease } }, { range: queue }] }
  const created = yield* ask(`${keys}Txn`, Messages.TxnRequest, create, Messages.TxnResponse, onLeaseNotFound)
  const revision = created?.header?.revision
  if (revision === undefined) return null
  if (created?.responses[1]?.range?.kvs[0]?.createRevision === revision) return Number(revision)
  const before = { ...queue, sortOrder: Messages.sortOrders.descend, maxCreateRevision: revision - 1n }
  for (let waited = 0; waited < responseMillisMax; waited += pollMillis) {
    const turn = yield* ask(`${keys}Range`, Messages.RangeRequest, before, Messages.RangeResponse, onLeaseNotFound)
    if (turn === null) return null
    if (turn.kvs.length === 0) return Number(turn.header?.revision)
    yield* Effect.sleep(pollMillis)
  }
  return null
})

const keyOf = (name: string, lease: bigint): Buffer => Buffer.from(`${name}/${lease.toString(16)}`)

/** The `target` value with which an etcd comparison selects a key's create revision. */
const createRevision = 1

/** Holds the lock. Occasionally stalls past the lease, then continues as if the lease were still valid. */
const use = Effect.fnUntraced(
  function*({ recorder }: ChaosContext, ask: Ask, client: string, held: Grant, lease: Lease) {
    yield* Effect.sleep(yield* Random.nextIntBetween(0, (yield* within(0.02)) ? 2e3 * ttlSeconds : holdMillisMax))
    if (yield* within(0.5)) {
      const start = recorder.now()
      const path = `${leases}LeaseKeepAlive`
      const kept = yield* ask(path, Messages.LeaseRequest, { id: lease.id }, Messages.LeaseKeepAliveResponse)
      const end = recorder.now()
      if (kept !== null && kept.ttl > 0) lease.renewedAt = start
      const renewed = { client, op: "renew", ...held, start, end } as const
      if (kept === null) recorder.note({ ...renewed, result: "unknown" })
      else {
        recorder.note(
          kept.ttl > 0
            ? { ...renewed, result: "ok", leaseMs: leftOf(lease, end) }
            : { ...renewed, result: "not_holder" }
        )
      }
    }
    const start = recorder.now()
    const key = keyOf(held.name, lease.id)
    const ended = yield* ask(`${keys}DeleteRange`, Messages.DeleteRangeRequest, { key }, Messages.DeleteRangeResponse)
    const result = ended === null ? "unknown" : ended.deleted === 1 ? "ok" : "not_holder"
    recorder.note({ client, op: "release", ...held, result, start, end: recorder.now() })
  }
)
