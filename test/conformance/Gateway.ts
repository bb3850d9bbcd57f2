/**
 * An HTTP gateway in front of a node. A scenario decides for each request whether the gateway forwards it, delays it,
 * or responds by itself. Like many real gateways, it does not abort a forwarded request when the client disconnects.
 */
import { Effect, FiberSet } from "effect"
import type { IncomingHttpHeaders, IncomingMessage } from "node:http"
import * as Https from "node:https"
import type { Socket } from "node:net"
import { text } from "node:stream/consumers"
import type { Cluster } from "./Cluster.ts"
import { listen } from "./Proxy.ts"

export interface Request {
  readonly method: string
  readonly path: string
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

interface Response {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

export type Rule = (request: Request, forward: Effect.Effect<Response>) => Effect.Effect<Response>

export const forwardAll: Rule = (_, forward) => forward

/** The gateway's own response. It is JSON, so that only a client that checks the content can recognize it. */
export const ownResponse = (status: number): Effect.Effect<Response> =>
  Effect.succeed({
    status,
    headers: { "content-type": "application/json", ...status === 302 && { location: "/login" } },
    body: JSON.stringify({ message: "from the gateway" })
  })

export const make = Effect.fnUntraced(function*(cluster: Cluster) {
  const { certificate: cert, privateKey: key } = cluster.proxy.key
  const send = yield* upstream(cluster.nodes()[0]!.httpPort)
  const server = Https.createServer({ cert, key, keepAliveTimeout: 0 })
  const { url } = yield* listen(server)
  const fork = yield* FiberSet.makeRuntime()
  const requests: Array<Request> = []
  const connections = new Set<Socket>()
  let rule = forwardAll
  server.on("secureConnection", (socket) => connections.add(socket.on("close", () => connections.delete(socket))))
  server.on("request", (incoming, outgoing) =>
    fork(Effect.ignore(Effect.gen(function*() {
      const { headers, method = "", url: path = "" } = incoming
      const request = { method, path, headers, body: yield* Effect.tryPromise(() => text(incoming)) }
      requests.push(request)
      const response = yield* rule(request, send(request))
      outgoing.writeHead(response.status, response.headers).end(response.body)
    }))))
  return {
    url,
    /** Sends a request to the node. */
    send,
    /** Sets the rule for all later requests. */
    use: (next: Rule) => Effect.sync(() => void (rule = next)),
    /** Returns the requests so far whose path ends with the suffix. */
    requests: (suffix: string) => requests.filter(({ path }) => path.endsWith(suffix)),
    openConnections: () => connections.size,
    closeConnections: Effect.sync(() => server.closeAllConnections())
  }
})

const upstream = Effect.fnUntraced(function*(port: number) {
  const agent = yield* Effect.acquireRelease(
    Effect.sync(() => new Https.Agent({ keepAlive: true, rejectUnauthorized: false })),
    (agent) => Effect.sync(() => agent.destroy())
  )
  return ({ body, headers: given, method, path }: Request): Effect.Effect<Response> =>
    Effect.tryPromise(async () => {
      const headers = { ...given, "content-length": Buffer.byteLength(body) }
      const response = await new Promise<IncomingMessage>((resolve, reject) =>
        Https.request({ agent, host: "127.0.0.1", port, method, path, headers }, resolve).on("error", reject).end(body)
      )
      return { status: response.statusCode!, headers: response.headers, body: await text(response) }
    }).pipe(Effect.catch(() => ownResponse(502)))
})
