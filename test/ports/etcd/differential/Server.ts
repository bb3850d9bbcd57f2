/**
 * One server's side of one sequence: it turns symbolic steps into requests, and keeps the revisions and watch events
 * that this server has reported.
 */
/* oxlint-disable no-await-in-loop -- the steps of a sequence depend on each other */
import { statuses } from "../../../../src/ports/etcd/grpc/GrpcError.ts"
import type { Decoded, Message } from "../../../../src/ports/etcd/grpc/Protobuf.ts"
import * as Messages from "../../../../src/ports/etcd/Messages.ts"
import type { GrpcClient, GrpcStream, Result } from "../support/GrpcClient.ts"
import type { Fields, Revision, Step } from "./Steps.ts"

/** The outcome of a request is unknown, as happens on an overloaded machine, so the sequence proves nothing. */
export class Unavailable extends Error {}

type AnyMessage = Message<unknown, never>

const types: Readonly<Record<string, readonly [request: AnyMessage, response: AnyMessage]>> = {
  "KV/Range": [Messages.RangeRequest, Messages.RangeResponse],
  "KV/Txn": [Messages.TxnRequest, Messages.TxnResponse],
  "KV/DeleteRange": [Messages.DeleteRangeRequest, Messages.DeleteRangeResponse],
  "Lease/LeaseGrant": [Messages.LeaseGrantRequest, Messages.LeaseGrantResponse],
  "Lease/LeaseRevoke": [Messages.LeaseRequest, Messages.HeaderResponse],
  "Lease/LeaseKeepAlive": [Messages.LeaseRequest, Messages.LeaseKeepAliveResponse],
  "Lease/LeaseTimeToLive": [Messages.LeaseTimeToLiveRequest, Messages.LeaseTimeToLiveResponse],
  "Lock/Lock": [Messages.LockRequest, Messages.LockResponse],
  "Lock/Unlock": [Messages.UnlockRequest, Messages.HeaderResponse],
  "Election/Campaign": [Messages.CampaignRequest, Messages.CampaignResponse],
  "Election/Proclaim": [Messages.ProclaimRequest, Messages.HeaderResponse],
  "Election/Resign": [Messages.ResignRequest, Messages.HeaderResponse],
  "Election/Leader": [Messages.LeaderRequest, Messages.LeaderResponse]
}

const packages: Readonly<Record<string, string>> = { Lock: "/v3lockpb.", Election: "/v3electionpb." }

type WatchResponse = Decoded<typeof Messages.WatchResponse>

export interface Watch {
  readonly request: Record<string, unknown>
  /** Its ID in the current stream; undefined after it was rejected or canceled. */
  id: bigint | undefined
  /** The responses other than events, without headers. */
  readonly control: Array<unknown>
  readonly events: Array<WatchResponse["events"][number]>
  next: bigint
}

export class Server {
  readonly watches: Array<Watch> = []
  /** The revision of the first read, and of every write with a revision in its response. */
  readonly writes: Array<bigint> = []
  /** The latest create revision of each key, by its hexadecimal bytes. */
  readonly created = new Map<string, bigint>()
  readonly #clients: ReadonlyArray<GrpcClient>
  readonly #prefix: string
  readonly #leases: ReadonlyMap<number, bigint>
  #stream: GrpcStream<never, WatchResponse> | undefined = undefined

  constructor(clients: ReadonlyArray<GrpcClient>, prefix: string, leases: ReadonlyMap<number, bigint>) {
    this.#clients = clients
    this.#prefix = prefix
    this.#leases = leases
  }

  send({ call, request, via }: Step): Promise<Result<unknown>> {
    return this.call(call, this.resolve(request), via)
  }

  async call(call: string, request: object, via: number): Promise<Result<unknown>> {
    const [requestType, responseType] = types[call]!
    const path = `${packages[call.split("/")[0]!] ?? ""}${call}`
    const result = await this.#client(via).call(path, requestType, request as never, responseType)
    if (result.status === statuses.unavailable) throw new Unavailable(result.message)
    return result
  }

  resolve(fields: Fields): Record<string, unknown> {
    const entries = Object.entries(fields).filter(([, value]) => value !== undefined)
    return Object.fromEntries(entries.map(([field, value]) => [field, this.#resolveField(field, value)]))
  }

  async createWatch({ request, via }: Step): Promise<void> {
    const watch: Watch = { request: this.resolve(request), id: undefined, control: [], events: [], next: 0n }
    this.watches.push(watch)
    this.#stream ??= this.#openStream(via)
    const { canceled, cancelReason, header, watchId } = await this.#create(watch, watch.request)
    watch.control.push({ canceled, cancelReason, watchId })
    // Events that arrived together with the response have already advanced the position.
    watch.next ||= watch.request["startRevision"] as bigint | undefined ?? header!.revision + 1n
  }

  async cancelWatch(watchId: bigint): Promise<void> {
    const watch = this.watches.find(({ id }) => id === watchId)
    if (watch === undefined) return
    this.#stream!.send({ cancel: { watchId } } as never)
    await this.awaitWatches(() => watch.id === undefined)
  }

  /** Drops the stream with whatever is in flight, and resumes every watch elsewhere, as etcd's client does. */
  async reconnect(via: number): Promise<void> {
    this.#collect()
    this.close()
    this.#stream = this.#openStream(via)
    const open = this.watches.filter(({ id }) => id !== undefined)
    for (const watch of open) watch.id = undefined
    for (const watch of open) await this.#create(watch, { ...watch.request, watchId: 0n, startRevision: watch.next })
  }

  /** Holdfast responds to a progress request after it has sent all events. etcd 3.4 does not. */
  async awaitProgress(): Promise<void> {
    let isReported = false
    this.#stream!.send({ progress: {} } as never)
    await this.#stream!.until((responses) => {
      isReported ||= responses.some(({ created, watchId }) => watchId === -1n && !created)
      return isReported
    }, 120_000)
    if (!isReported) {
      const end = await Promise.race([this.#stream!.ended, null])
      if (end?.status === statuses.unavailable) throw new Unavailable(end.message)
      throw new Error(`The watch stream did not report its progress. Its status is ${JSON.stringify(end)}.`)
    }
    this.#collect()
  }

  async awaitWatches(condition: () => boolean, millis?: number): Promise<void> {
    await this.#stream!.until(() => {
      this.#collect()
      return condition()
    }, millis)
  }

  close(): void {
    this.#stream?.cancel()
  }

  #client(via: number): GrpcClient {
    return this.#clients[via % this.#clients.length]!
  }

  #openStream(via: number): GrpcStream<never, WatchResponse> {
    return this.#client(via).open("Watch/Watch", Messages.WatchRequest, Messages.WatchResponse)
  }

  async #create(watch: Watch, create: object): Promise<WatchResponse> {
    const stream = this.#stream!.send({ create } as never)
    if (!await stream.until((responses) => responses.some(({ created }) => created))) throw new Error("no watch")
    const response = stream.responses.find(({ created }) => created)!
    watch.id = response.canceled ? undefined : response.watchId
    this.#collect()
    return response
  }

  #collect(): void {
    for (const { canceled, compactRevision, created, events, watchId } of this.#stream?.responses.splice(0) ?? []) {
      const watch = this.watches.find(({ id }) => id === watchId)
      if (watch === undefined || created) continue
      watch.events.push(...events)
      if (events.length > 0) watch.next = events.at(-1)!.kv!.modRevision + 1n
      if (!canceled) continue
      watch.control.push({ canceled, isCompacted: compactRevision > 0n })
      watch.id = undefined
    }
  }

  #resolveField(field: string, value: Fields[string]): unknown {
    if (Array.isArray(value)) return value.map((one) => typeof one === "number" ? one : this.resolve(one))
    if (typeof value === "string") return field === "value" ? Buffer.from(value, "latin1") : this.#key(value)
    if (typeof value === "object") {
      return "delta" in value
        ? this.#revision(value as Revision)
        : this.resolve(value as Fields)
    }
    if (field === "lease" || field === "id") return this.#leases.get(value as number)
    return field === "watchId" ? BigInt(value as number) : value
  }

  #key(template: string): Buffer {
    const key = template.replaceAll(
      /\{([xd])(\d)\}/g,
      (_, base, index) => this.#leases.get(Number(index))!.toString(base === "x" ? 16 : 10)
    )
    return Buffer.from(this.#prefix + key, "latin1")
  }

  #revision(revision: Revision): bigint {
    const known = "of" in revision
      ? this.created.get(this.#key(revision.of).toString("hex")) ?? this.writes.at(-1)
      : this.writes.at(-1 - revision.back % this.writes.length)
    // On a new etcd, the revision before the first read is 0, which means "no limit".
    return known === this.writes[0] && revision.delta < 0 ? known! : known! + BigInt(revision.delta)
  }
}
