/**
 * A gateway in front of a node, for HTTP and for the streaming API. A scenario decides for each request whether the
 * gateway forwards it, delays it, or responds by itself.
 */
import { WebSocket, WebSocketServer } from "@effect/platform-node/NodeWS"
import { Effect, FiberSet, identity, Struct } from "effect"
import * as Http from "node:http"
import * as Https from "node:https"
import { type Duplex, pipeline } from "node:stream"
import { text } from "node:stream/consumers"
import { createSecureContext } from "node:tls"
import type { Cluster } from "./Cluster.ts"
import {
  type Fields,
  fieldsOf,
  forwardAll,
  ownResponse,
  type Request,
  type Response,
  type Rule
} from "./GatewayRule.ts"
import { bridge } from "./GatewayStream.ts"
import { listen } from "./Proxy.ts"

/** How the gateway treats a WebSocket handshake. `strip` removes the `Upgrade` header, and a number is a status. */
export type Upgrades = "forward" | "strip" | "close" | "hang" | number

export interface Options {
  /** The HTTP port of the node. The default is the leader's. */
  readonly port?: number
  readonly upgrades?: Upgrades
  /** Acts as a node without authentication: accepts plain HTTP, and adds this access key to each request. */
  readonly key?: string
  /** Aborts a forwarded HTTP request when the client disconnects. Many real gateways do not. */
  readonly aborts?: boolean
  /** Rewrites the events of a stream. */
  readonly mapEvent?: (event: Fields) => Fields
}

interface State {
  readonly aborts: boolean
  readonly mapEvent: (event: Fields) => Fields
  rule: Rule
  upgrades: Upgrades
  readonly requests: Array<Request>
  readonly handshakes: Array<Http.IncomingHttpHeaders>
}

export type Gateway = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function*(cluster: Cluster, options: Options = {}) {
  const { key, port = cluster.nodes()[0]!.httpPort } = options
  const { certificate, privateKey } = cluster.proxy.key
  const server = key === undefined ? Https.createServer({ cert: certificate, key: privateKey }) : Http.createServer()
  return yield* serve(server, yield* upstream("https", port, key), options)
})

/** Runs a gateway on any server, in front of any node. */
export const serve = Effect.fnUntraced(function*(
  server: Http.Server,
  node: Upstream,
  { aborts = false, mapEvent = identity, upgrades = "forward" }: Omit<Options, "key" | "port">
) {
  server.keepAliveTimeout = 0
  const listener = yield* listen(server)
  const state: State = { aborts, mapEvent, rule: forwardAll, upgrades, requests: [], handshakes: [] }
  yield* serveRequests(server, node, state)
  const streams = yield* serveStreams(server, node, state)
  return {
    ...listener,
    url: server instanceof Https.Server ? listener.url : `http://127.0.0.1:${listener.port}`,
    /** Sends an HTTP request to the node, with the credential of an earlier request. */
    post: (path: string, fields: Fields, { headers }: Request) =>
      node.send("POST", path, { ...credentialOf(headers), "content-type": "application/json" }, JSON.stringify(fields)),
    /** Sends an event to every open stream. */
    push: (event: Fields) => Effect.sync(() => streams.forEach((stream) => stream.send(JSON.stringify([event])))),
    /** Sets the rule for all later requests. */
    use: (rule: Rule) => Effect.sync(() => void (state.rule = rule)),
    setUpgrades: (next: Upgrades) => Effect.sync(() => void (state.upgrades = next)),
    /** Returns the requests so far whose operation matches. */
    requests: (ops: RegExp) => state.requests.filter(({ op }) => ops.test(op)),
    handshakes: () => state.handshakes.length,
    /** Returns all headers and fields that clients have sent. */
    received: () => JSON.stringify([state.handshakes, state.requests.map(({ fields, headers }) => [fields, headers])])
  }
})

const recording = (state: State): Rule => (request, forward) => {
  state.requests.push(request)
  return state.rule(request, forward)
}

const operationOf = (method: string, path: string): string => {
  if (method === "GET") return "get"
  return path === "/v1/sessions" ? "open" : path.split("/").at(-1)!
}

const serveRequests = Effect.fnUntraced(function*(server: Http.Server, node: Upstream, state: State) {
  const fork = yield* FiberSet.makeRuntime()
  const respond = Effect.fnUntraced(function*(message: Http.IncomingMessage, outgoing: Http.ServerResponse) {
    const { headers, method = "", url: path = "" } = message
    const body = yield* Effect.tryPromise(() => text(message))
    const request: Request = {
      transport: "http",
      op: operationOf(method, path),
      fields: fieldsOf(body),
      headers,
      message
    }
    const response = yield* recording(state)(request, node.send(method, path, headers, body))
    outgoing.writeHead(response.status, response.headers).end(response.body)
  })
  server.on("request", (message, outgoing) => {
    if (message.url?.startsWith("/v1/events")) return node.pipe(message, outgoing)
    const fiber = fork(Effect.ignore(respond(message, outgoing)))
    if (state.aborts) outgoing.on("close", () => fiber.interruptUnsafe())
  })
})

/** Returns the set of open streams. */
const serveStreams = Effect.fnUntraced(function*(server: Http.Server, node: Upstream, state: State) {
  const fork = yield* FiberSet.makeRuntime()
  const streams = new WebSocketServer({ noServer: true, allowSynchronousEvents: false })
  server.on("upgrade", (message, socket, head) => {
    const { headers, url: path = "" } = message
    const { upgrades } = state
    const reject = (response: Effect.Effect<Response>) => void fork(Effect.map(response, (is) => endWith(socket, is)))
    state.handshakes.push(headers)
    socket.on("error", () => {})
    if (typeof upgrades === "number") return reject(ownResponse(upgrades))
    if (upgrades === "strip") return reject(node.send("GET", path, Struct.omit(headers, ["connection", "upgrade"]), ""))
    if (upgrades === "close") return void socket.destroy()
    if (upgrades === "hang") return
    const onward = node.dial(path, headers)
    const fail = () => reject(ownResponse(502))
    socket.on("close", () => onward.close())
    onward.on("error", fail).on("unexpected-response", (_, response) => reject(read(async () => response)))
    onward.on("open", () =>
      streams.handleUpgrade(message, socket, head, (client) => {
        bridge(client, onward.off("error", fail), headers, recording(state), state.mapEvent, fork)
      }))
  })
  return streams.clients
})

const endWith = (socket: Duplex, { body, headers, status }: Response): void => {
  const lines = Object.entries({ ...headers, connection: "close", "content-length": Buffer.byteLength(body) })
    .filter(([name]) => name !== "transfer-encoding")
    .map(([name, value]) => `${name}: ${value}`)
  socket.resume().end([`HTTP/1.1 ${status} ${Http.STATUS_CODES[status]}`, ...lines, "", body].join("\r\n"))
}

const read = (send: (signal: AbortSignal) => Promise<Http.IncomingMessage>): Effect.Effect<Response> =>
  Effect.tryPromise(async (signal) => {
    const response = await send(signal)
    return { status: response.statusCode!, headers: response.headers, body: await text(response) }
  }).pipe(Effect.catch(() => ownResponse(502)))

const credentialOf = ({ authorization }: Http.IncomingHttpHeaders) => authorization ? { authorization } : {}

/** Without a shared context, each connection would create its own. */
const unverified = { rejectUnauthorized: false, secureContext: createSecureContext() }

type Upstream = Effect.Success<ReturnType<typeof upstream>>

/** Persistent connections to a node. */
export const upstream = Effect.fnUntraced(function*(scheme: "http" | "https", port: number, key?: string) {
  const { Agent, request } = scheme === "http" ? Http : Https
  const agent = yield* Effect.acquireRelease(
    Effect.sync(() => new Agent({ keepAlive: true, ...unverified })),
    (agent) => Effect.sync(() => agent.destroy())
  )
  const added = key === undefined ? {} : { authorization: `Bearer ${key}` }
  return {
    send: (method: string, path: string, given: Http.IncomingHttpHeaders, body: string) => {
      const headers = { ...given, ...added, "content-length": Buffer.byteLength(body) }
      const options = { agent, host: "127.0.0.1", port, method, path, headers }
      return read((signal) =>
        new Promise((resolve, reject) => request({ ...options, signal }, resolve).on("error", reject).end(body))
      )
    },
    /** Forwards an event stream. Its response never ends, so no rule can apply to it. */
    pipe: ({ headers, url: path }: Http.IncomingMessage, outgoing: Http.ServerResponse): void => {
      const onward = request(
        { agent, host: "127.0.0.1", port, path, headers: { ...headers, ...added } },
        (response) => pipeline(response, outgoing.writeHead(response.statusCode!, response.headers), () => {})
      )
      onward.on("error", () => outgoing.destroy()).end()
    },
    dial: (path: string, given: Http.IncomingHttpHeaders) =>
      new WebSocket(`${scheme}://127.0.0.1:${port}${path}`, {
        ...unverified,
        headers: { ...credentialOf(given), ...added }
      })
  }
})
