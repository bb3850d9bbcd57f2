/**
 * An HTTP client that authenticates the server on each new connection before sending a request. `fetch` has no hook for
 * this, so the client uses `node:https` with a `dial` function that returns only verified sockets.
 */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Effect, FiberSet, Scope } from "effect"
import { HttpClient, type HttpClientResponse } from "effect/http"
import { Agent as PlainAgent } from "node:http"
import { Agent } from "node:https"
import type { Socket } from "node:net"
import { resolveHost } from "./HostNames.ts"
import * as Tcp from "./Tcp.ts"
import { dialPublic } from "./Tls.ts"

export type Dial = (to: Tcp.Target) => Effect.Effect<Socket, Error>

/** HTTP agent options. The timeout closes only idle connections; a pending request may wait indefinitely. */
const options = { keepAlive: true, timeout: 30_000 }

/** The limit for a DNS lookup and handshake. Node.js does not notify an agent when the request is aborted. */
const dialMillisMax = 30_000

export interface Options {
  /** Opens the HTTPS connections. By default, they get the checks of Node.js. */
  readonly dial?: Dial
  /** The IP address to connect to, instead of the addresses of the URL's host. */
  readonly ip?: string | undefined
  /** Closing the scope ends all connections and handshakes. Without a scope, only their timeouts end them. */
  readonly scope?: Scope.Scope | undefined
}

export const make = Effect.fnUntraced(function*({ dial = dialPublic, ip, scope = Scope.makeUnsafe() }: Options = {}) {
  const [http, https] = [new PlainAgent(options), new Agent(options)]
  // Finalizers run in reverse order, so no handshake can add a socket to a destroyed agent.
  yield* Scope.addFinalizer(scope, Effect.sync(() => [http, https].forEach((agent) => agent.destroy())))
  const fork = yield* Scope.provide(FiberSet.makeRuntime(), scope)
  const connectWith = (open: Dial): PlainAgent["createConnection"] => ({ host, port }, callback) => {
    const to = { host: host ?? "localhost", port: Number(port) }
    const done = callback as (error: Error | null, socket?: Socket) => void
    const dialed = ip === undefined ? Effect.flatMap(resolveHost(to), open) : open({ ...to, addresses: [ip] })
    const limited = Effect.timeout(dialed, dialMillisMax)
    return void fork(Effect.match(limited, { onFailure: done, onSuccess: (socket) => done(null, socket.setNoDelay()) }))
  }
  http.createConnection = connectWith(Tcp.dial)
  https.createConnection = connectWith(dial)
  const client = yield* Effect.provideService(NodeHttpClient.makeNodeHttp, NodeHttpClient.HttpAgent, { http, https })
  return HttpClient.tap(client, drainIfEmpty)
})

/** Callers do not read an empty body, but Node.js reuses or frees a connection only after the response was read. */
const drainIfEmpty = (response: HttpClientResponse.HttpClientResponse): Effect.Effect<void> =>
  response.status === 204 ? Effect.ignore(response.arrayBuffer) : Effect.void
