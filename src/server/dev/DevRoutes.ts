/**
 * What the dashboard of `holdfast dev` can do to its cluster. Nodes that run in any other way do not have these
 * paths.
 *
 * The node forwards requests about processes to `holdfast dev`. To cut a link, it asks the nodes at both ends.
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
import { LinkCuts } from "../../node/transport/LinkCuts.ts"
import { NodeId } from "../../raft/Membership.ts"
import { allowed, Guard } from "../access/Guard.ts"
import { ClusterStatus } from "../ClusterStatus.ts"
import { Authenticate } from "../http/Authenticating.ts"
import { PeerHttp } from "../PeerHttp.ts"
import { DevControl } from "./DevControl.ts"

export const routes = [
  { method: "GET", path: "/dev/state" },
  { method: "POST", path: "/dev/nodes" },
  { method: "POST", path: "/dev/links" },
  { method: "POST", path: "/dev/cut" }
] as const

const Link = Schema.Struct({ a: NodeId, b: NodeId, cut: Schema.Boolean })
const Cut = Schema.Struct({ peer: NodeId, cut: Schema.Boolean })

/** For requests to another node, which may be frozen. */
const answerMillisMax = 2000

/** Our page sends valid bodies; other callers get a description of one. */
const bodyOf = <A>(schema: Schema.Codec<A, unknown>) =>
  Effect.mapError(
    HttpServerRequest.schemaBodyJson(schema),
    () => new InvalidRequest({ field: "body", detail: "`body` must be JSON that names nodes, and says `cut`." })
  )

type Answer<E, R> = Effect.Effect<HttpServerResponse.HttpServerResponse, E, R>

/** To break a cluster takes what it takes to move its leader. */
const makeForOperators = Effect.gen(function*() {
  const authenticate = yield* Authenticate
  const guard = yield* Guard
  return <E extends HttpServerRespondable.Respondable, R>(answer: Answer<E, R>) =>
    authenticate(allowed(guard, "transferLeadership", undefined, answer)).pipe(
      Effect.catch((problem) => HttpServerRespondable.toResponse(problem))
    )
})

const done = HttpServerResponse.jsonUnsafe({ done: true })

const failed = (detail: string) => HttpServerResponse.jsonUnsafe({ detail }, { status: 502 })

const makeRoutes = Effect.fnUntraced(function*({ address, token }: DevControl) {
  const client = yield* HttpClient.HttpClient
  const peers = yield* PeerHttp
  const cuts = yield* LinkCuts
  const { status } = yield* ClusterStatus
  const forOperators = yield* makeForOperators

  /** Forwards the request to `holdfast dev` unchanged, and returns its answer. */
  const passOn = (path: string) =>
    Effect.gen(function*() {
      const { method, text } = yield* HttpServerRequest.HttpServerRequest
      const request = HttpClientRequest.make(method === "POST" ? "POST" : "GET")(`http://${address}${path}`, {
        headers: { authorization: `Bearer ${token}` },
        ...(method === "POST" ? { body: HttpBody.text(yield* text, "application/json") } : {})
      })
      const answer = yield* client.execute(request)
      return HttpServerResponse.text(yield* answer.text, { status: answer.status, contentType: "application/json" })
    }).pipe(
      Effect.timeout(answerMillisMax * 10),
      Effect.catch(() => Effect.succeed(failed("`holdfast dev` does not answer.")))
    )

  const cutAt = (end: NodeId, peer: NodeId, cut: boolean) =>
    Effect.gen(function*() {
      const { members, nodeId } = yield* status
      if (end === nodeId) return cuts.set(peer, cut)
      const http = members.find((member) => member.nodeId === end)?.http
      if (!http) return
      yield* peers.ask(http, HttpClientRequest.bodyJsonUnsafe(HttpClientRequest.post("/dev/cut"), { peer, cut }))
    }).pipe(Effect.timeout(answerMillisMax), Effect.ignore)

  return Layer.mergeAll(
    HttpRouter.add("GET", "/dev/state", forOperators(passOn("/state"))),
    HttpRouter.add("POST", "/dev/nodes", forOperators(passOn("/nodes"))),
    HttpRouter.add(
      "POST",
      "/dev/links",
      forOperators(Effect.flatMap(bodyOf(Link), ({ a, b, cut }) =>
        // One end is enough to cut a link. To restore it both ends are needed, so a frozen end has to be asked again.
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
