/**
 * Fault-injection routes for the dashboard. They are served only by nodes that run under `holdfast dev`.
 *
 * Requests that control node processes are forwarded to `holdfast dev`. To cut a peer connection, the nodes at both
 * ends block it.
 */
import { Effect, Layer, Schema } from "effect"
import {
  FetchHttpClient,
  HttpBody,
  HttpClient,
  HttpClientRequest,
  HttpRouter,
  HttpServerRequest,
  HttpServerRespondable,
  HttpServerResponse
} from "effect/http"
import { InvalidRequest } from "../../api/Problems.ts"
import { NodeId } from "../../raft/Membership.ts"
import { allowed, Guard } from "../../server/access/AuthorizationGuard.ts"
import { ClusterStatus } from "../../server/cluster/ClusterStatus.ts"
import { PeerHttp } from "../../server/cluster/PeerHttp.ts"
import { DevControl } from "../../server/DevControlEndpoint.ts"
import { SimulatedPartitions } from "../../transport/SimulatedPartitions.ts"
import { Authenticate } from "./AuthMiddleware.ts"

export const routes = [
  { method: "GET", path: "/dev/state" },
  { method: "POST", path: "/dev/nodes" },
  { method: "POST", path: "/dev/links" },
  { method: "POST", path: "/dev/cut" }
] as const

const Link = Schema.Struct({ a: NodeId, b: NodeId, cut: Schema.Boolean })
const Cut = Schema.Struct({ peer: NodeId, cut: Schema.Boolean })

/** The timeout for a request to a peer, whose process may be frozen. */
const peerTimeoutMillis = 2000

/** Decodes a JSON request body. The error is brief, because the only intended caller is the dashboard. */
const bodyOf = <A>(schema: Schema.Codec<A, unknown>) =>
  Effect.mapError(
    HttpServerRequest.schemaBodyJson(schema),
    () => new InvalidRequest({ field: "body", detail: "`body` must be a JSON object with node names and `cut`." })
  )

type Handler<E, R> = Effect.Effect<HttpServerResponse.HttpServerResponse, E, R>

/** Builds the permission check for fault injection, which requires the same permission as a leadership transfer. */
const makeForOperators = Effect.gen(function*() {
  const authenticate = yield* Authenticate
  const guard = yield* Guard
  return <E extends HttpServerRespondable.Respondable, R>(handler: Handler<E, R>) =>
    authenticate(allowed(guard, "transferLeadership", undefined, handler)).pipe(
      Effect.catch((problem) => HttpServerRespondable.toResponse(problem))
    )
})

const done = HttpServerResponse.jsonUnsafe({ done: true })

const failed = (detail: string) => HttpServerResponse.jsonUnsafe({ detail }, { status: 502 })

const makeRoutes = Effect.fnUntraced(function*({ address, token }: DevControl) {
  const client = yield* HttpClient.HttpClient
  const peers = yield* PeerHttp
  const cuts = yield* SimulatedPartitions
  const { status } = yield* ClusterStatus
  const forOperators = yield* makeForOperators

  /** Forwards the request to `holdfast dev` unchanged, and returns its response. */
  const forward = (path: string) =>
    Effect.gen(function*() {
      const { method, text } = yield* HttpServerRequest.HttpServerRequest
      const request = HttpClientRequest.make(method === "POST" ? "POST" : "GET")(`http://${address}${path}`, {
        headers: { authorization: `Bearer ${token}` },
        ...(method === "POST" ? { body: HttpBody.text(yield* text, "application/json") } : {})
      })
      const response = yield* client.execute(request)
      return HttpServerResponse.text(yield* response.text, { status: response.status, contentType: "application/json" })
    }).pipe(
      Effect.timeout(peerTimeoutMillis * 10),
      Effect.catch(() => Effect.succeed(failed("`holdfast dev` is not responding.")))
    )

  const cutAt = (end: NodeId, peer: NodeId, cut: boolean) =>
    Effect.gen(function*() {
      const { members, nodeId } = yield* status
      if (end === nodeId) return cuts.set(peer, cut)
      const http = members.find((member) => member.nodeId === end)?.http
      if (!http) return
      yield* peers.send(http, HttpClientRequest.bodyJsonUnsafe(HttpClientRequest.post("/dev/cut"), { peer, cut }))
    }).pipe(Effect.timeout(peerTimeoutMillis), Effect.ignore)

  return Layer.mergeAll(
    HttpRouter.add("GET", "/dev/state", forOperators(forward("/state"))),
    HttpRouter.add("POST", "/dev/nodes", forOperators(forward("/nodes"))),
    HttpRouter.add(
      "POST",
      "/dev/links",
      forOperators(Effect.flatMap(bodyOf(Link), ({ a, b, cut }) =>
        // Either node can cut the connection, but both must restore it. If one is frozen, the request must be retried.
        Effect.as(Effect.all([cutAt(a, b, cut), cutAt(b, a, cut)], { concurrency: 2 }), done)))
    ),
    HttpRouter.add(
      "POST",
      "/dev/cut",
      forOperators(Effect.map(bodyOf(Cut), ({ cut, peer }) => {
        cuts.set(peer, cut)
        return done
      }))
    )
  )
})

export const layer = Layer.unwrap(Effect.gen(function*() {
  const control = yield* DevControl
  return control === null ? Layer.empty : yield* makeRoutes(control)
})).pipe(Layer.provide([FetchHttpClient.layer, PeerHttp.layer, Authenticate.layer]))
