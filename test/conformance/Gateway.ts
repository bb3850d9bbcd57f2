/**
 * A gateway in front of a node, for HTTP and for the streaming API. A scenario decides for each request whether the
 * gateway forwards it, delays it, or responds by itself. Like many real gateways, it does not abort a forwarded HTTP
 * request when the client disconnects.
 */
import { WebSocket, WebSocketServer } from "@effect/platform-node/NodeWS"
import { Effect, FiberSet, Struct } from "effect"
import * as Http from "node:http"
import * as Https from "node:https"
import type { Duplex } from "node:stream"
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
}

interface State {
  rule: Rule
  upgrades: Upgrades
  readonly requests: Array<Request>
  readonly handshakes: Array<Http.IncomingHttpHeaders>
}

export type Gateway = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function*(cluster: Cluster, options: Options = {}) {
  const { key, port = cluster.nodes()[0]!.httpPort, upgrades = "forward" } = options
  const { certificate, privateKey } = cluster.proxy.key
  const node = yield* upstream(port, key)
  const server = key === undefined ? Https.createServer({ cert: certificate, key: privateKey }) : Http.createServer()
  server.keepAliveTimeout = 0
  const listener = yield* listen(server)
  const state: State = { rule: forwardAll, upgrades, requests: [], handshakes: [] }
  yield* serveRequests(server, node, state)
  const streams = yield* serveStreams(server, node, state)
  return {
    ...listener,
    url: key === undefined ? listener.url : `http://127.0.0.1:${listener.port}`,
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
  server.on("request", (message, outgoing) => fork(Effect.ignore(respond(message, outgoing))))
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
    onward.on("error", fail).on("unexpected-response", (_, response) => reject(read(Promise.resolve(response))))
    onward.on("open", () =>
      streams.handleUpgrade(message, socket, head, (client) => {
        bridge(client, onward.off("error", fail), headers, recording(state), fork)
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

const read = (pending: Promise<Http.IncomingMessage>): Effect.Effect<Response> =>
  Effect.tryPromise(async () => {
    const response = await pending
    return { status: response.statusCode!, headers: response.headers, body: await text(response) }
  }).pipe(Effect.catch(() => ownResponse(502)))

const credentialOf = ({ authorization }: Http.IncomingHttpHeaders) => authorization ? { authorization } : {}

/** Without a shared context, each connection would create its own. */
const unverified = { rejectUnauthorized: false, secureContext: createSecureContext() }

type Upstream = Effect.Success<ReturnType<typeof upstream>>

const upstream = Effect.fnUntraced(function*(port: number, key: string | undefined) {
  const agent = yield* Effect.acquireRelease(
    Effect.sync(() => new Https.Agent({ keepAlive: true, ...unverified })),
    (agent) => Effect.sync(() => agent.destroy())
  )
  const added = key === undefined ? {} : { authorization: `Bearer ${key}` }
  return {
    send: (method: string, path: string, given: Http.IncomingHttpHeaders, body: string) => {
      const headers = { ...given, ...added, "content-length": Buffer.byteLength(body) }
      const options = { agent, host: "127.0.0.1", port, method, path, headers }
      return Effect.suspend(() =>
        read(new Promise((resolve, reject) => Https.request(options, resolve).on("error", reject).end(body)))
      )
    },
    dial: (path: string, given: Http.IncomingHttpHeaders) =>
      new WebSocket(`wss://127.0.0.1:${port}${path}`, {
        ...unverified,
        headers: { ...credentialOf(given), ...added }
      })
  }
})
