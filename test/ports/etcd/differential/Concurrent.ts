/**
 * The ways in which etcd clients acquire, renew, release and read a lock, for concurrent sequences. The lock `plain` is
 * one key, and the lock `queue` follows the mutex and election recipes. Every claim has its own lease, its owner as its
 * value, and the revision that the manual offers for fencing as its token.
 */
/* oxlint-disable no-await-in-loop -- a waiter reads again after each deletion */
import { statuses } from "../../../../src/ports/etcd/grpc/GrpcError.ts"
import type { Encodable, Message } from "../../../../src/ports/etcd/grpc/Protobuf.ts"
import { queueKey } from "../../../../src/ports/etcd/LeaseIds.ts"
import * as Messages from "../../../../src/ports/etcd/Messages.ts"
import type { Rng } from "../../../../src/sim/Rng.ts"
import type { Result } from "../../../spec/history/Operation.ts"
import type { Acquired, Claim, LockClient, Protocol } from "../../ConcurrentSequences.ts"
import type { GrpcClient } from "../support/GrpcClient.ts"
import { aheadRequest, enqueueRequest, queueOf } from "../support/Mutex.ts"
import { Unavailable } from "./Server.ts"

const { compareTargets, eventTypes, sortOrders, sortTargets } = Messages

const isPlain = (name: string): boolean => name.endsWith("plain")

/** The key of a claim. */
interface Key {
  readonly key: Buffer
  readonly lease: bigint
  readonly value: Buffer
}

const idOf = ({ name, owner }: Claim): string => `${name} ${owner}`

class EtcdClient implements LockClient {
  readonly #grpc: GrpcClient
  /** Shared by the clients of a sequence. */
  readonly #keys: Map<string, Key>

  constructor(grpc: GrpcClient, keys: Map<string, Key>) {
    this.#grpc = grpc
    this.#keys = keys
  }

  async acquire(rng: Rng, claim: Claim): Promise<Acquired> {
    const { name, owner } = claim
    const lease = await this.#grantLease()
    const own = { key: isPlain(name) ? Buffer.from(name) : queueKey(name, lease), lease, value: Buffer.from(owner) }
    this.#keys.set(idOf(claim), own)
    if (isPlain(name)) return await this.#create(own)
    return rng.chance(0.3) ? await this.#campaign(name, own) : await this.#lock(name, own, rng.chance(0.5))
  }

  async renew(_: Rng, grant: Claim): Promise<Result> {
    const own = this.#keys.get(idOf(grant))!
    return await this.#ifOwner(own, { put: own })
  }

  async release(rng: Rng, grant: Claim): Promise<Result> {
    const own = this.#keys.get(idOf(grant))!
    if (isPlain(grant.name) || rng.chance(0.5)) return await this.#ifOwner(own, { deleteRange: { key: own.key } })
    return await this.#delete(own.key) === 1 ? "ok" : "not_holder"
  }

  async read(rng: Rng, name: string): Promise<string | null> {
    const range = isPlain(name)
      ? { key: Buffer.from(name) }
      : { ...queueOf(name), limit: rng.pick([0, 1]), sortTarget: sortTargets.create, sortOrder: sortOrders.ascend }
    const { kvs: [first] } = rng.chance(0.5)
      ? await this.#range(range)
      : (await this.#txn({ success: [{ range }] })).responses[0]!.range!
    return first?.value.toString() ?? null
  }

  async #grantLease(): Promise<bigint> {
    const { LeaseGrantRequest, LeaseGrantResponse } = Messages
    return (await this.#call("Lease/LeaseGrant", LeaseGrantRequest, { ttl: 600 }, LeaseGrantResponse)).id
  }

  async #create(own: Key): Promise<Acquired> {
    const { key } = own
    const { header, responses, succeeded } = await this.#txn({
      compare: [{ key, target: compareTargets.create }],
      success: [{ put: own }],
      failure: [{ range: { key } }]
    })
    if (succeeded) return Number(header!.revision)
    if (responses[0]!.range!.kvs.length === 0) throw new Error(`the comparison saw ${key}, and the read did not`)
    return "held"
  }

  async #campaign(name: string, { lease, value }: Key): Promise<Acquired> {
    const request = { name: Buffer.from(name), lease, value }
    const path = "/v3electionpb.Election/Campaign"
    const { header, leader } = await this.#call(path, Messages.CampaignRequest, request, Messages.CampaignResponse)
    // etcd's header has the revision at which the candidate entered the queue, so the token needs another read.
    const { header: later } = await this.#range({ key: leader!.key })
    if (later!.revision < header!.revision) throw new Error(`the revision of ${leader!.key} fell`)
    return Number(later!.revision)
  }

  /** `Mutex.Lock`, or the `TryLock` of etcd 3.5. */
  async #lock(name: string, { key, lease, value }: Key, waits: boolean): Promise<Acquired> {
    const { header, responses } = await this.#txn(enqueueRequest(name, lease, value.toString()))
    const { revision } = header!
    if (responses[1]!.range!.kvs[0]!.createRevision === revision) return Number(revision)
    if (!waits) return await this.#delete(key).then(() => "withdrawn")
    while (true) {
      const { header, kvs: [ahead] } = await this.#range(aheadRequest(name, revision))
      if (ahead === undefined) return Number(header!.revision)
      await this.#awaitDeletion(ahead.key, header!.revision)
    }
  }

  async #awaitDeletion(key: Buffer, startRevision: bigint): Promise<void> {
    const watch = this.#grpc.open("Watch/Watch", Messages.WatchRequest, Messages.WatchResponse)
    watch.send({ create: { key, startRevision, filters: [eventTypes.put] } })
    const isDeleted = await watch.until((responses) => responses.some(({ events }) => events.length > 0), 120_000)
    watch.cancel()
    if (!isDeleted) throw new Error(`the watch of ${key} from revision ${startRevision} reported no deletion`)
  }

  async #ifOwner({ key, value }: Key, operation: Encodable<typeof Messages.RequestOp>): Promise<Result> {
    const compare = [{ key, target: compareTargets.value, value }]
    return (await this.#txn({ compare, success: [operation] })).succeeded ? "ok" : "not_holder"
  }

  async #delete(key: Buffer): Promise<number> {
    const response = this.#call("KV/DeleteRange", Messages.DeleteRangeRequest, { key }, Messages.DeleteRangeResponse)
    return (await response).deleted
  }

  #range(request: Encodable<typeof Messages.RangeRequest>) {
    return this.#call("KV/Range", Messages.RangeRequest, request, Messages.RangeResponse)
  }

  #txn(request: Encodable<typeof Messages.TxnRequest>) {
    return this.#call("KV/Txn", Messages.TxnRequest, request, Messages.TxnResponse)
  }

  async #call<Request, Response>(
    path: string,
    requestType: Message<unknown, Request>,
    request: NoInfer<Request>,
    responseType: Message<Response, never>
  ): Promise<Response> {
    const { answer, message, status } = await this.#grpc.call(path, requestType, request, responseType)
    if (answer !== null) return answer
    if (status === statuses.unavailable) throw new Unavailable(message)
    throw new Error(`${path} failed with status ${status}: ${message}`)
  }
}

/** Two clients of a sequence share each connection, so every connection has overlapping calls on the same locks. */
export const etcdProtocol = (connections: ReadonlyArray<GrpcClient>): Protocol => ({
  locks: ["plain", "queue"],
  clientCount: 2 * connections.length,
  isUnavailable: (error) => error instanceof Unavailable,
  connect: (count) => {
    const keys = new Map<string, Key>()
    const connectionOf = (client: number) => connections[client % connections.length]!
    const clients = Array.from({ length: count }, (_, at) => new EtcdClient(connectionOf(at), keys))
    return { clients, close: () => {} }
  }
})
