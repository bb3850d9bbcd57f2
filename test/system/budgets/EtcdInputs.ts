/**
 * Inputs for the etcd port that are large, malformed, or expensive within its limits.
 */
import { setTimeout } from "node:timers/promises"
import { framed } from "../../../src/ports/etcd/grpc/Call.ts"
import { bytes, message } from "../../../src/ports/etcd/grpc/Protobuf.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import type { GrpcClient, GrpcStream, Status } from "../../ports/etcd/support/GrpcClient.ts"
import { aheadRequest, enqueueRequest, queueOf } from "../../ports/etcd/support/Mutex.ts"
import { type Input, type Inputs, mutate, repeat, times } from "./Input.ts"

const raw = { encode: (value: Buffer) => value, decode: (value: Buffer) => value }

const key = (text: string): Buffer => Buffer.from(text)

/** Starts a call with bytes that are already framed. */
const start = (client: GrpcClient, path: string, frames: Buffer): GrpcStream<Buffer, Buffer> => {
  const stream = client.open(path, raw, raw)
  stream.raw.write(frames)
  return stream
}

const describe = ({ message, status }: Status): string => `status ${status} ${message}`

/** Sends the same request `count` times at once, on each of `connectionCount` connections. */
const calls = (path: string, request: () => Buffer, count = 1, connectionCount = 1): Input => async (connections) => {
  const body = request()
  const clients = times(connectionCount, () => connections.etcd())
  const results = await Promise.all(clients.flatMap((client) => times(count, () => client.call(path, raw, body, raw))))
  return describe(results[0]!)
}

/** Sends `count` messages on each of several calls, and waits until each call has ended or has as many responses. */
const streams =
  (path: string, requestAt: (at: number) => Buffer, count: number, callCount = 1): Input => async (connections) => {
    const [client, frames] = [connections.etcd(), Buffer.concat(times(count, (at) => framed(requestAt(at))))]
    const all = times(callCount, () => start(client, path, frames))
    await Promise.all(all.map((stream) => stream.until(({ length }) => length >= count, 600_000)))
    return `${all.reduce((sum, { responses }) => sum + responses.length, 0)} responses`
  }

const watches = (
  create: (at: number) => Parameters<typeof Messages.WatchCreateRequest.encode>[0],
  count: number,
  callCount = 1
): Input => streams("Watch/Watch", (at) => Messages.WatchRequest.encode({ create: create(at) }), count, callCount)

const grantLease = async (client: GrpcClient): Promise<bigint> => {
  const { LeaseGrantRequest, LeaseGrantResponse } = Messages
  return (await client.call("Lease/LeaseGrant", LeaseGrantRequest, { ttl: 600 }, LeaseGrantResponse)).answer!.id
}

const keepAlives = (count: number, callCount: number): Input => async (connections) => {
  const request = Messages.LeaseRequest.encode({ id: await grantLease(connections.etcd()) })
  return await streams("Lease/LeaseKeepAlive", () => request, count, callCount)(connections)
}

const txn = (client: GrpcClient, request: Parameters<typeof Messages.TxnRequest.encode>[0]) =>
  client.call("KV/Txn", Messages.TxnRequest, request, Messages.TxnResponse)

/** Runs the input while `keyCount` keys under `history/` exist, after `writeCount` writes to them. */
const withKeys = (keyCount: number, writeCount: number, input: Input): Input => async (connections) => {
  const client = connections.etcd()
  const lease = await grantLease(client)
  const put = (at: number) => ({ key: key(`history/${at % keyCount}`), value: key(`${at}`), lease })
  await repeat(writeCount, 256, (at) => txn(client, { success: [{ put: put(at) }] }))
  const response = await input(connections)
  await client.call("Lease/LeaseRevoke", Messages.LeaseRequest, { id: lease }, Messages.HeaderResponse)
  return response
}

const nestedTxn = (depth: number): Buffer => {
  const [request, operation] = [message({ success: bytes(2) }), message({ txn: bytes(4) })]
  return times(depth, () => {}).reduce<Buffer>(
    (inner) => request.encode({ success: operation.encode({ txn: inner }) }),
    Messages.TxnRequest.encode({ success: [{}] })
  )
}

const unfinishedMessages: Input = async (connections) => {
  const frame = framed(Buffer.alloc(65_000)).subarray(0, -1)
  const all = times(10, () => connections.etcd()).flatMap((client) =>
    times(1_000, () => start(client, "KV/Range", frame))
  )
  // Some calls stay open, so this waits until no further call is rejected.
  const rejected = () => all.filter(({ raw }) => raw.closed).length
  // oxlint-disable-next-line no-await-in-loop -- polling
  for (let before = -1; rejected() === 0 || rejected() > before; await setTimeout(3_000)) before = rejected()
  return `${rejected()} calls rejected`
}

const repeatedObserve: Input = async (connections) => {
  const [client, frame] = [connections.etcd(), framed(Messages.LeaderRequest.encode({ name: key("a") }))]
  const { raw } = client.open("/v3electionpb.Election/Observe", Messages.LeaderRequest, Messages.LeaderResponse)
  await new Promise((resolve) => raw.write(Buffer.concat(times(100_000, () => frame)), resolve))
  return await calls("KV/Range", () => Messages.RangeRequest.encode({ key: key("a") }))(connections)
}

const mutatedRequests: Input = async (connections) => {
  const client = connections.etcd()
  const lease = await grantLease(client)
  const [name, value] = [key("mutated"), key("v")]
  const valid: ReadonlyArray<readonly [path: string, request: Buffer]> = [
    ["KV/Txn", Messages.TxnRequest.encode(enqueueRequest("mutated", lease))],
    ["KV/Range", Messages.RangeRequest.encode(aheadRequest("mutated", 100n))],
    ["KV/DeleteRange", Messages.DeleteRangeRequest.encode({ ...queueOf("mutated"), prevKv: true })],
    ["Lease/LeaseTimeToLive", Messages.LeaseTimeToLiveRequest.encode({ id: lease, keys: true })],
    ["Watch/Watch", Messages.WatchRequest.encode({ create: { ...queueOf("mutated"), startRevision: 2n } })],
    ["/v3electionpb.Election/Campaign", Messages.CampaignRequest.encode({ name, lease, value })]
  ]
  const results = await repeat(5_000, 64, (seed) => {
    const rng = new Rng(seed)
    const [path, request] = rng.pick(valid)
    return client.call(path, raw, mutate(rng, request), raw, { "grpc-timeout": "300m" })
  })
  return `${results.filter(({ message }) => message.includes("malformed")).length} malformed`
}

const history = queueOf("history")
const readOfA = { range: { key: key("a") } }

const messages: Inputs = {
  "a message of 10 MB": calls("KV/Range", () => Messages.RangeRequest.encode({ key: Buffer.alloc(1e7) })),
  "a Txn nested 7,000 deep": calls("KV/Txn", () => nestedTxn(7_000)),
  "200 Txn with 9,000 reads": calls(
    "KV/Txn",
    () => Messages.TxnRequest.encode({ success: times(9_000, () => readOfA) }),
    200
  ),
  "4 connections with 100 Txn of 32,000 comparisons": calls(
    "KV/Txn",
    () => Messages.TxnRequest.encode({ compare: times(32_000, () => ({})) }),
    100,
    4
  ),
  "4 connections with 100 messages of 32,000 unknown fields": calls(
    "KV/Range",
    () => Buffer.alloc(64_000, "7801", "hex"),
    100,
    4
  ),
  "500 Txn with 128 reads": calls(
    "KV/Txn",
    () => Messages.TxnRequest.encode({ success: times(128, () => readOfA) }),
    500
  ),
  "6,000 calls on one connection": calls("KV/Range", () => Messages.RangeRequest.encode(readOfA.range), 6_000),
  "10 connections with 2,000 calls": calls("KV/Range", () => Messages.RangeRequest.encode(readOfA.range), 2_000, 10),
  "500 connections with 40 calls": calls("KV/Range", () => Messages.RangeRequest.encode(readOfA.range), 40, 500),
  "10,000 unfinished messages": unfinishedMessages,
  "100,000 messages on one Observe": repeatedObserve,
  "100,000 keep-alives on one call": keepAlives(100_000, 1),
  "100 keep-alives on each of 1,000 calls": keepAlives(100, 1_000),
  "10,000 watches on each of 10 calls": watches((at) => ({ key: key(`w${at}`) }), 10_000, 10),
  "1,000 watches with 60,000 filters": watches(() => ({ key: key("w"), filters: times(60_000, () => 1) }), 1_000),
  "200 reads of 3,000 keys": withKeys(
    3_000,
    3_000,
    calls("KV/Range", () => Messages.RangeRequest.encode(history), 200)
  ),
  "200 reads of the first of 3,000 keys": withKeys(
    3_000,
    3_000,
    calls("KV/Range", () => Messages.RangeRequest.encode({ ...history, limit: 1 }), 200)
  ),
  "500 watches from a compacted revision": withKeys(
    1,
    60_000,
    watches((at) => ({ key: key(`history/0/${at}`), startRevision: 1n }), 500)
  ),
  "5,000 mutated requests": mutatedRequests
}

/** With authentication, a renewal also makes the node look for the lease's waiters. */
const keepAlivesOfLargeLease: Input = async (connections) => {
  const client = connections.etcd()
  const id = await grantLease(client)
  const results = await repeat(5_000, 64, (at) => txn(client, enqueueRequest(`large/${at}`, id)))
  const renewed = await streams("Lease/LeaseKeepAlive", () => Messages.LeaseRequest.encode({ id }), 5_000)(connections)
  return `${results.filter(({ status }) => status === 0).length} keys, ${renewed}`
}

export const authenticatedInputs = {
  "gRPC with a key": { "5,000 keep-alives of a lease with 5,000 keys": keepAlivesOfLargeLease }
}

export const etcdInputs = { gRPC: messages }
