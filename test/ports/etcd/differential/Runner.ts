/**
 * Sends the same sequences to Holdfast and to etcd, and compares the responses and the watch events.
 *
 * Each step goes to Holdfast first. If Holdfast rejects it with an error of its own, etcd does not get it. Otherwise
 * the responses must be equal up to an order-preserving renaming of revisions, apart from the differences that
 * `docs/reference/etcd.md` lists. Every sequence has its own prefix, so many run concurrently on one pair of servers.
 */
/* oxlint-disable no-await-in-loop -- the steps of a sequence depend on each other */
import { setTimeout } from "node:timers/promises"
import { inspect, isDeepStrictEqual } from "node:util"
import { statuses } from "../../../../src/ports/etcd/grpc/GrpcError.ts"
import type { Decoded } from "../../../../src/ports/etcd/grpc/Protobuf.ts"
import { leaseMin } from "../../../../src/ports/etcd/LeaseIds.ts"
import * as Messages from "../../../../src/ports/etcd/Messages.ts"
import { Rng } from "../../../../src/sim/Rng.ts"
import { repeatFailures } from "../../Repeats.ts"
import type { GrpcClient, Result } from "../support/GrpcClient.ts"
import { Server, Unavailable } from "./Server.ts"
import { type Fields, generate, prefixRange, type Revision, type Step, unknownLease } from "./Steps.ts"

export interface Servers {
  readonly holdfast: ReadonlyArray<GrpcClient>
  readonly etcd: ReadonlyArray<GrpcClient>
  /** The previous release. What it answered correctly must not be rejected. */
  readonly released?: ReadonlyArray<GrpcClient>
}

export interface Report {
  compared: number
  events: number
  /** By message. */
  readonly rejected: Map<string, number>
  /** How many sequences were repeated because a server was unavailable. */
  repeated: number
  /** How many rejections were checked against the released version. */
  replayed: number
  /** Paths such as `KV/Txn.success.put.prevKv` of the fields that were set in an accepted request. */
  readonly fields: Set<string>
  /** Each with its shrunk sequence. */
  readonly failures: Array<string>
}

interface Exchange {
  readonly step: Step
  readonly ours: Result<unknown>
  /** Absent if Holdfast rejected the step. */
  readonly theirs?: Result<unknown>
}

let sequencesStarted = 0

/** One sequence on both servers. etcd gets the lease IDs that Holdfast chose, so the keys are the same. */
class Pair {
  readonly exchanges: Array<Exchange> = []
  readonly ours: Server
  readonly theirs: Server
  readonly #leases = new Map([[unknownLease, leaseMin + 1n]])

  constructor(holdfast: ReadonlyArray<GrpcClient>, etcd: ReadonlyArray<GrpcClient>) {
    const prefix = `${process.pid}-${sequencesStarted++}.`
    this.ours = new Server(holdfast, prefix, this.#leases)
    this.theirs = new Server(etcd, prefix, this.#leases)
  }

  async begin(): Promise<void> {
    await this.#both(async (server) => {
      const { answer, message } = await server.send({ call: "KV/Range", request: { key: "" }, via: 0 })
      if (answer === null) throw new Error(`the first read failed: ${message}`)
      server.writes.push((answer as Decoded<typeof Messages.RangeResponse>).header!.revision)
    })
  }

  async run(step: Step): Promise<void> {
    await this.#grantLeases(step)
    if (step.call === "Watch/create") return await this.#both((server) => server.createWatch(step))
    if (step.call === "Watch/reconnect") return await this.#both((server) => server.reconnect(step.via))
    if (step.call === "Watch/cancel") {
      await this.settle()
      return await this.#both((server) => server.cancelWatch(BigInt(step.request["watchId"] as number)))
    }
    if (await this.#wouldWait(step)) return
    const ours = await this.ours.send(step)
    if (isOwnRejection(step, ours)) return void this.exchanges.push({ step, ours })
    await this.record(step, ours)
  }

  async record(step: Step, ours: Result<unknown>): Promise<void> {
    const theirs = await this.theirs.send(step)
    this.exchanges.push({ step, ours, theirs })
    if (ours.status !== 0 || theirs.status !== 0) return
    learn(this.ours, step, ours.answer, theirs.answer)
    learn(this.theirs, step, theirs.answer, theirs.answer)
  }

  /** Waits for all events. etcd catches a watch up only every 100 ms, so a surplus event needs time to appear. */
  async settle(): Promise<void> {
    await Promise.all([this.ours.awaitProgress(), setTimeout(150)])
    const { watches } = this.theirs
    const hasAll = () => this.ours.watches.every(({ events }, at) => watches[at]!.events.length >= events.length)
    await this.theirs.awaitWatches(hasAll, 10_000)
  }

  async revokeLeases(): Promise<void> {
    const ids = [...this.#leases.keys()].filter((id) => id !== unknownLease)
    for (const id of ids) await this.run({ call: "Lease/LeaseRevoke", request: { id }, via: id })
  }

  async #both(work: (server: Server) => Promise<void>): Promise<void> {
    await Promise.all([work(this.ours), work(this.theirs)])
  }

  async #grantLeases({ request, via }: Step): Promise<void> {
    for (const [, digit] of JSON.stringify(request).matchAll(/(?:\{[xd]|"lease":|"id":)(\d)/g)) {
      if (this.#leases.has(Number(digit))) continue
      const { answer, message } = await this.ours.call("Lease/LeaseGrant", { ttl: 600 }, via)
      if (answer === null) throw new Error(`no lease: ${message}`)
      const { id } = answer as { readonly id: bigint }
      await this.theirs.call("Lease/LeaseGrant", { ttl: 600, id }, via)
      this.#leases.set(Number(digit), id)
    }
  }

  /** Calls that block are covered by the tests with real clients. */
  async #wouldWait({ call, request: { lease, name }, via }: Step): Promise<boolean> {
    if (call !== "Lock/Lock" && call !== "Election/Campaign") return false
    const request = { ...prefixRange(`${name}/`), sortTarget: Messages.sortTargets.create }
    const { answer } = await this.theirs.send({ call: "KV/Range", request, via })
    const [first] = (answer as Decoded<typeof Messages.RangeResponse>).kvs
    return first !== undefined &&
      !first.key.equals(this.theirs.resolve({ key: `${name}/{x${lease}}` })["key"] as Buffer)
  }
}

const isPredecessorRead = ({ call, request }: Step): boolean =>
  call === "KV/Range" && request["limit"] === 1 && request["maxCreateRevision"] !== undefined

/** An error that claims to be etcd's is compared with etcd, except for the two documented ones. */
const isOwnRejection = (step: Step, { message, status }: Result<unknown>): boolean => {
  if (message.endsWith("has been compacted")) return true
  if (message.endsWith("lease not found") && isPredecessorRead(step)) return true
  const explicit: ReadonlyArray<number> = [statuses.unimplemented, statuses.invalidArgument]
  return explicit.includes(status) && !message.startsWith("etcdserver:")
}

/** Remembers the revision of a write. etcd's response decides whether there was one, so both servers count alike. */
const learn = (server: Server, { call, request }: Step, answer: unknown, fromEtcd: unknown): void => {
  const { deleted = 0, responses = [], succeeded } = fromEtcd as Partial<
    Decoded<typeof Messages.TxnResponse> & Decoded<typeof Messages.DeleteRangeResponse>
  >
  const { header, leader } = answer as Decoded<typeof Messages.CampaignResponse>
  if (leader !== undefined) server.created.set(leader.key.toString("hex"), leader.rev)
  const putAt = responses.findIndex(({ put }) => put !== undefined)
  if (putAt < 0 && deleted === 0 && !responses.some(({ deleteRange }) => deleteRange?.deleted)) return
  server.writes.push(header!.revision)
  const [compare] = (request["compare"] ?? []) as ReadonlyArray<Fields>
  const isCreation = call === "KV/Txn" && succeeded && putAt >= 0 && Object.keys(compare ?? {}).length === 2
  if (isCreation) server.created.set((server.resolve(compare!)["key"] as Buffer).toString("hex"), header!.revision)
}

const revisionFields = new Set(["revision", "createRevision", "modRevision", "rev"])

/** Replaces each revision by `rank` of it, and drops what legitimately differs. */
const normalized = (value: unknown, rank: (revision: bigint, field: string) => unknown, field = ""): unknown => {
  if (Buffer.isBuffer(value)) return value.toString("latin1")
  if (typeof value === "bigint" && revisionFields.has(field)) return rank(value, field)
  if (field === "ttl") return Math.sign(value as number)
  if (Array.isArray(value)) {
    const items = value.map((one) => normalized(one, rank))
    return field === "keys" ? items.toSorted() : items
  }
  if (typeof value !== "object" || value === null) return value
  const kept = Object.entries(value).filter(([name]) => !["clusterId", "memberId", "raftTerm"].includes(name))
  return Object.fromEntries(kept.map(([name, one]) => [name, normalized(one, rank, name)]))
}

/** The first watch has seen every write. A key's revision must be one of them, and a header may lie between two. */
const rankIn = ({ watches: [all] }: Server) => {
  const writes = [...new Set(all!.events.map(({ kv }) => kv!.modRevision))]
  return (revision: bigint, field: string): unknown => {
    const count = writes.filter((write) => write <= revision).length
    return field === "revision" || revision === 0n || writes.includes(revision) ? count : `unknown revision ${revision}`
  }
}

/** Documented: a response that shows a granted queue key has the token as its revision, which may be earlier. */
const mayHaveToken = ({ step }: Exchange): boolean => {
  const { call, request } = step
  const [first] = (request["failure"] ?? []) as ReadonlyArray<{ readonly range?: Fields }>
  const read = call === "KV/Range" ? request : first?.range
  const isOwnKey = read !== undefined && read["rangeEnd"] === undefined && String(read["key"]).endsWith("}")
  return isOwnKey || isPredecessorRead(step) || call === "Lock/Lock" || call === "Election/Campaign"
}

interface Normal {
  status: number
  answer: { header: { revision: number } } | null
}

/** Documented: etcd 3.7 omits the lease in a read of keys only. Every key of a sequence has a lease otherwise. */
const omitLeasesLike = (ours: unknown, theirs: unknown): void => {
  if (!(ours instanceof Object && theirs instanceof Object)) return
  const [left, right] = [ours as Record<string, unknown>, theirs as Record<string, unknown>]
  if (right["lease"] === 0n && right["value"] === "") left["lease"] = 0n
  for (const name of Object.keys(left)) omitLeasesLike(left[name], right[name])
}

const differenceIn = (exchange: Exchange, ourRank: ReturnType<typeof rankIn>, theirRank: typeof ourRank) => {
  const { ours, step, theirs } = exchange
  if (theirs === undefined) {
    return step.isRecipe && !isPredecessorRead(step) ? { step, rejected: ours.message } : undefined
  }
  // Documented: if both are missing, etcd 3.4 reports the key, and etcd 3.7 the lease.
  if (ours.message.endsWith("key not found") && theirs.message.endsWith("lease not found")) return undefined
  const [left, right] = [normalized(ours, ourRank) as Normal, normalized(theirs, theirRank) as Normal]
  // The header of a lease response has the revision of whichever node answers.
  const mayBeEarlier = step.call.startsWith("Lease/") || mayHaveToken(exchange)
  if (mayBeEarlier && left.answer && right.answer && left.answer.header.revision < right.answer.header.revision) {
    left.answer.header = right.answer.header
  }
  // etcd's Lock and Election services lose the status code of the errors that they pass on.
  if (/^(Lock|Election)/.test(step.call) && right.status === statuses.unknown && left.status > 0) {
    left.status = right.status
  }
  omitLeasesLike(left, right)
  return isDeepStrictEqual(left, right) ? undefined : { step, holdfast: left, etcd: right }
}

/** The keys of a lease are deleted in one revision, in an order that etcd does not document. */
const watchesOf = (server: Server): unknown =>
  server.watches.map(({ control, events }) => {
    const isOrdered = events.every(({ kv }, at) => at === 0 || events[at - 1]!.kv!.modRevision <= kv!.modRevision)
    const sorted = events.toSorted(({ kv: left }, { kv: right }) =>
      Number(left!.modRevision - right!.modRevision) || left!.key.compare(right!.key)
    )
    return normalized({ control, isOrdered, events: sorted }, rankIn(server))
  })

const watchAll: Step = { call: "Watch/create", request: { ...prefixRange(""), prevKv: true }, via: 1 }

const runSequence = async ({ etcd, holdfast }: Servers, steps: ReadonlyArray<Step>) => {
  const pair = new Pair(holdfast, etcd)
  try {
    await pair.begin()
    for (const step of [{ ...watchAll, via: steps[0]?.via ?? 0 }, ...steps]) await pair.run(step)
    await pair.revokeLeases()
    await pair.settle()
  } finally {
    pair.ours.close()
    pair.theirs.close()
  }
  const ranks = [rankIn(pair.ours), rankIn(pair.theirs)] as const
  const watches = { holdfast: watchesOf(pair.ours), etcd: watchesOf(pair.theirs) }
  const difference = pair.exchanges.map((one) => differenceIn(one, ...ranks)).find(Boolean) ??
    (isDeepStrictEqual(watches.holdfast, watches.etcd) ? undefined : watches)
  return { pair, difference }
}

const mayWrite = ({ call }: Step): boolean =>
  !/Range$|Leader|KeepAlive|TimeToLive/.test(call) || call.includes("Delete")

/**
 * A predecessor read fails unless a key was created right after its bound. If the bound is not derived from a key of
 * the sequence, the outcome depends on the revisions that concurrent sequences have used, so a replay can differ.
 */
const isUnknownWaiter = ({ ours, step }: Exchange, server: Server): boolean => {
  if (!isPredecessorRead(step) || !ours.message.endsWith("lease not found")) return false
  const bound = step.request["maxCreateRevision"] as Revision
  return !("of" in bound && server.created.has((server.resolve({ key: bound.of })["key"] as Buffer).toString("hex")))
}

/**
 * Replays the writes before the first rejection, and the rejected step, on the released version. Undefined if that
 * version cannot reach the same state, and else whether it answers the step as etcd does, ignoring revisions.
 */
const workedBefore = async ({ etcd, released }: Servers, exchanges: ReadonlyArray<Exchange>) => {
  const at = exchanges.findIndex(({ theirs }) => theirs === undefined)
  if (at < 0 || released === undefined) return undefined
  const steps = exchanges.slice(0, at).map(({ step }) => step).filter(mayWrite)
  const pair = new Pair(released, etcd)
  const isAlike = ({ ours, theirs }: Exchange) =>
    isDeepStrictEqual(normalized(ours, () => 0), normalized(theirs, () => 0))
  try {
    await pair.begin()
    for (const step of steps) {
      await pair.run(step)
      if (!pair.exchanges.every(isAlike)) return undefined
    }
    await pair.run(exchanges[at]!.step)
    if (isUnknownWaiter(exchanges[at]!, pair.ours)) return undefined
    const last = pair.exchanges.at(-1)
    return last?.step === exchanges[at]!.step && last.ours.status === 0 && isAlike(last) ? last.step : false
  } finally {
    await pair.revokeLeases()
  }
}

const replaysMax = 20

/**
 * Keys contain random lease IDs, so a range can cover other keys in a replay, and a transaction can take its other
 * branch. A rejection is a regression only if the current version does not accept the same replay either.
 */
const isAlwaysRejected = async (servers: Servers, exchanges: ReadonlyArray<Exchange>): Promise<boolean> => {
  for (let replays = 0; replays < replaysMax; replays++) {
    if (await workedBefore({ ...servers, released: servers.holdfast }, exchanges)) return false
  }
  return true
}

/** Removes steps as long as a difference remains. */
const shrink = async (servers: Servers, steps: ReadonlyArray<Step>, found: unknown): Promise<string> => {
  let [smallest, difference] = [steps, found]
  for (let at = smallest.length - 1; at >= 0; at--) {
    const fewer = smallest.toSpliced(at, 1)
    const still = (await runSequence(servers, fewer)).difference
    if (still !== undefined) [smallest, difference] = [fewer, still]
  }
  return `${smallest.map((step) => JSON.stringify(step)).join("\n")}\n${
    inspect(difference, { depth: 10, breakLength: 200 })
  }`
}

const addFields = (fields: Set<string>, path: string, value: unknown): void => {
  if (value === undefined || value === false) return
  fields.add(path)
  if (Array.isArray(value)) { for (const one of value) addFields(fields, path, one) }
  else if (typeof value === "object" && !("delta" in value!)) {
    for (const [name, one] of Object.entries(value!)) addFields(fields, `${path}.${name}`, one)
  }
}

const failuresMax = 3

export const compareServers = async (
  servers: Servers,
  options: { readonly seed: number; readonly sequences: number; readonly concurrency: number }
): Promise<Report> => {
  const report: Report = {
    compared: 0,
    events: 0,
    rejected: new Map(),
    repeated: 0,
    replayed: 0,
    fields: new Set(),
    failures: []
  }
  let [started, failed] = [0, 0]
  const runOne = async (seed: number): Promise<void> => {
    const steps = generate(new Rng(seed))
    const { difference, pair } = await runSequence(servers, steps)
    for (const { ours, step, theirs } of pair.exchanges) {
      const message = ours.message.replace(/".*"/, "KEY")
      if (theirs === undefined) report.rejected.set(message, (report.rejected.get(message) ?? 0) + 1)
      else report.compared++
      if (ours.status === 0) addFields(report.fields, step.call, step.request)
    }
    for (const { call, request } of steps) if (call.startsWith("Watch/")) addFields(report.fields, call, request)
    for (const { events } of pair.ours.watches) report.events += events.length
    if (difference !== undefined && failed++ < failuresMax) {
      report.failures.push(`seed ${seed}:\n${await shrink(servers, steps, difference)}`)
    }
    const regression = await workedBefore(servers, pair.exchanges)
    if (regression !== undefined) report.replayed++
    if (regression && await isAlwaysRejected(servers, pair.exchanges) && failed++ < failuresMax) {
      report.failures.push(`seed ${seed}: the released version answered this correctly: ${JSON.stringify(regression)}`)
    }
  }
  const runWithRetries = (seed: number, retries = 5): Promise<void> =>
    runOne(seed).catch(async (error) => {
      if (!(error instanceof Unavailable) || retries === 0) throw error
      report.repeated++
      await setTimeout(2_000)
      return await runWithRetries(seed, retries - 1)
    })
  const isDone = () => started === options.sequences || failed >= failuresMax
  await Promise.all(Array.from({ length: options.concurrency }, async () => {
    while (!isDone()) await runWithRetries(options.seed + started++)
  }))
  report.failures.push(...repeatFailures(report.repeated, options))
  return report
}
