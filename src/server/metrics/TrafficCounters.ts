/**
 * Counters for the traffic on a node's ports. Routes are identified by their templates, because a path may contain a
 * session id.
 */
import { Context, Layer } from "effect"
import type { ConnectionLimiter } from "../../net/ConnectionLimiter.ts"
import { Histogram } from "../../node/metrics/Histogram.ts"
import type { Requirement } from "../access/RequiredPermissions.ts"

interface Responses {
  readonly seconds: Histogram
  /** The number of responses for each status. */
  readonly statuses: Map<number, number>
}

export interface RouteTraffic extends Responses {
  readonly method: string
  readonly route: string
}

/** The reason for a denied request: no key, an invalid key, or a key whose account lacks the permission. */
export type DenialReason = "no-key" | "bad-key" | "no-right"

interface DenialCount {
  readonly right: Requirement
  readonly reason: DenialReason
  count: number
}

export type Protocol = "HTTP" | "RPC" | "Redis" | "etcd"

export interface Traffic {
  readonly ports: Map<Protocol, Pick<ConnectionLimiter, "count" | "countMax" | "rejections">>
  rpcConnections: number
  rpcRequests: number
  streamConnections: number
  streamRequests: number
  /** The responses of the streaming API, by operation. */
  readonly streamResponses: Map<string, Responses>
  redisConnections: number
  redisCommands: number
  /** Rejected Redis commands, by name. */
  readonly redisRefusals: Map<string, number>
  etcdConnections: number
  etcdCalls: number
  /** Rejected etcd calls, by name. */
  readonly etcdRefusals: Map<string, number>
  httpRequestsOpen: number
  /** When this node last sent a complete backup, in Unix time; null if it never has. */
  backupMillis: number | null
  /** HTTP statistics, keyed by method and route template. The number of routes bounds the map's size. */
  readonly http: Map<string, RouteTraffic>
  /** Denied requests, keyed by required permission and reason. */
  readonly refusals: Map<string, DenialCount>
}

export const makeTraffic = (): Traffic => ({
  ports: new Map(),
  rpcConnections: 0,
  rpcRequests: 0,
  streamConnections: 0,
  streamRequests: 0,
  streamResponses: new Map(),
  redisConnections: 0,
  redisCommands: 0,
  redisRefusals: new Map(),
  etcdConnections: 0,
  etcdCalls: 0,
  etcdRefusals: new Map(),
  httpRequestsOpen: 0,
  backupMillis: null,
  http: new Map(),
  refusals: new Map()
})

export const countDenial = ({ refusals }: Traffic, right: Requirement, reason: DenialReason): void => {
  const key = `${right} ${reason}`
  const counts = refusals.get(key) ?? { right, reason, count: 0 }
  counts.count += 1
  refusals.set(key, counts)
}

/** The maximum number of distinct command labels. Needed because clients can send arbitrary command names. */
const commandsMax = 100

export const countRejection = (refusals: Map<string, number>, command: string): void => {
  const isKnown = refusals.has(command) || (refusals.size < commandsMax && /^[A-Za-z][A-Za-z ./-]{0,60}$/.test(command))
  const name = isKnown ? command : "other"
  refusals.set(name, (refusals.get(name) ?? 0) + 1)
}

/** The service that holds a node's traffic counters. */
export const Traffic = Context.Service<Traffic>("server/metrics/Traffic")

export const layerTraffic = Layer.sync(Traffic, makeTraffic)

/**
 * The histogram buckets for request duration, in seconds. They reach one hour, because an acquire's duration
 * includes its wait.
 */
const bounds = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 60, 600, 3600]

export const countResponse = (
  traffic: Traffic,
  method: string,
  route: string,
  status: number,
  seconds: number
): void => {
  const key = `${method} ${route}`
  const counts = traffic.http.get(key) ?? { method, route, seconds: new Histogram(bounds), statuses: new Map() }
  traffic.http.set(key, counts)
  record(counts, status, seconds)
}

export const countStreamResponse = (
  { streamResponses }: Traffic,
  op: string,
  status: number,
  seconds: number
): void => {
  let counts = streamResponses.get(op)
  if (counts === undefined) streamResponses.set(op, counts = { seconds: new Histogram(bounds), statuses: new Map() })
  record(counts, status, seconds)
}

const record = (counts: Responses, status: number, seconds: number): void => {
  counts.seconds.observe(seconds)
  counts.statuses.set(status, (counts.statuses.get(status) ?? 0) + 1)
}
