/**
 * An in-process cluster as an HTTP client sees it: the real HTTP transport, with a `fetch` that calls the nodes
 * directly, aborts like a real connection, and injects the test's faults.
 */
import { Context, Effect, Layer, Redacted } from "effect"
import { FetchHttpClient } from "effect/http"
import type { SessionId } from "../../src/api/FieldSchemas.ts"
import { NoLeader } from "../../src/api/Problems.ts"
import type { ClientOptions } from "../../src/client/ClientOptions.ts"
import { LeaseClock, MachineUptime } from "../../src/client/LeaseClock.ts"
import { LockClient } from "../../src/client/LockClient.ts"
import * as HttpTransport from "../../src/client/transport/HttpTransport.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import * as SessionApi from "../../src/server/locks/SessionApi.ts"
import type { makeCluster } from "../scenarios/cluster/Cluster.ts"

type Cluster = Effect.Success<ReturnType<typeof makeCluster>>
type Locks = ReturnType<Cluster["at"]>["locks"]

export interface HttpFaults {
  /** Nodes that respond with NoLeader to everything but blocking acquires. */
  readonly leaderless: Set<NodeId>
  /** Nodes whose connections fail, except for those of blocking acquires. */
  readonly broken: Set<NodeId>
  /** How long each node delays its responses, except to status requests and health checks. */
  readonly slowMillis: Map<NodeId, number>
  /** The node that each blocking acquire was sent to, in order. */
  readonly waits: Array<NodeId>
  /** How many blocking acquires the client has aborted. */
  aborted: number
}

type Result = Effect.Effect<unknown, object>

const sessionOf = (id: string) => Redacted.make(id) as SessionId

/** Handles a request on one node. */
const route = (locks: Locks, method: string, path: ReadonlyArray<string>, all: Record<string, unknown>): Result => {
  const [, area, verb = ""] = path
  const { name: given, ...body } = all
  const [name, session] = [String(given), sessionOf(String(body["session"]))]
  switch (`${method} ${area} ${verb}`) {
    case "GET undefined ":
      return Effect.succeed({ alive: true })
    case "GET status ":
      return Effect.succeed(statusOfNobody)
    case "POST losses ":
      return Effect.void
    case "POST sessions ":
      return Effect.map(locks.openSession(body as never), ({ session, ...rest }) => ({
        session: Redacted.value(session),
        ...rest
      }))
    case "POST sessions renew":
      return SessionApi.renew(locks, session)
    case "POST sessions end":
      return SessionApi.end(locks, session)
    case "POST locks acquire":
      return Effect.map(
        locks.acquire(name, { owner: "", ...body, session } as never),
        (grant) => ({ ...grant, session: Redacted.value(grant.session) })
      )
    case "POST locks release":
      return SessionApi.release(locks, name, { ...body, session } as never)
    default:
      return locks.get(name, "linearizable")
  }
}

/** The status of a node that knows of no leader. */
export const statusOfNobody = {
  nodeId: "node1",
  state: "FOLLOWER",
  term: 1,
  leaderId: null,
  commitIndex: 0,
  lastApplied: 0,
  lastLogIndex: 0,
  members: [],
  uptimeMs: 0,
  version: ""
}

const responseOf = (status: number, body: unknown): Response =>
  new Response(status === 204 ? null : JSON.stringify(body), {
    status,
    headers: { "content-type": status < 400 ? "application/json" : "application/problem+json" }
  })

/** An aborted request is interrupted on its node, as when a client disconnects from a server. */
const makeFetch =
  (cluster: Cluster, faults: HttpFaults, context: Context.Context<never>): typeof fetch => (input, init) => {
    const { hostname, pathname, searchParams } = new URL(String(input))
    const id = NodeId.make(hostname)
    if (!cluster.isUp(id)) return Promise.reject(new TypeError("fetch failed"))
    const text = init?.body === undefined || init.body === null
      ? "{}"
      : new TextDecoder().decode(init.body as Uint8Array)
    const body = JSON.parse(text) as Record<string, unknown>
    const isWait = Number(body["waitMs"] ?? 0) > 0
    if (isWait) {
      faults.waits.push(id)
      init?.signal?.addEventListener("abort", () => void (faults.aborted += 1))
    }
    const path = pathname.split("/").slice(1).map(decodeURIComponent)
    const method = init?.method ?? "GET"
    const isStatus = path[1] === "status"
    if (!isWait && !isStatus && faults.broken.has(id)) return Promise.reject(new TypeError("fetch failed"))
    const result = !isWait && !isStatus && faults.leaderless.has(id)
      ? Effect.fail(new NoLeader({}))
      : route(cluster.at(id).locks, method, path, { ...Object.fromEntries(searchParams), ...body })
    const response = Effect.match(result, {
      onSuccess: (value) =>
        responseOf(value === undefined ? 204 : method === "POST" && path[2] === undefined ? 201 : 200, value),
      onFailure: (error) => responseOf((error as { readonly status: number }).status, { ...error })
    })
    const millis = method === "GET" ? 0 : faults.slowMillis.get(id) ?? 0
    const delayed = millis === 0 ? response : Effect.tap(response, () => Effect.sleep(millis))
    return Effect.runPromiseWith(context)(delayed, init?.signal ? { signal: init.signal } : {})
  }

/** Creates HTTP clients for an existing cluster. */
export const makeHttpClients = Effect.fnUntraced(function*(cluster: Cluster) {
  const faults: HttpFaults = { leaderless: new Set(), broken: new Set(), slowMillis: new Map(), waits: [], aborted: 0 }
  const context = yield* Effect.context<never>()
  const fetch = makeFetch(cluster, faults, context)
  const transport = HttpTransport.layer(cluster.ids.map((id) => ({ url: `http://${id}`, headers: Effect.succeed({}) })))
  return {
    faults,
    client: Effect.fnUntraced(function*(options: Omit<ClientOptions, "nodes"> = {}) {
      const layer = LockClient.layer(options).pipe(
        Layer.provide([transport, LeaseClock.layer, Layer.succeed(FetchHttpClient.Fetch, fetch)]),
        Layer.provide(Layer.succeed(MachineUptime, () => 0))
      )
      return Context.get(yield* Layer.build(Layer.fresh(layer)), LockClient)
    })
  }
})
