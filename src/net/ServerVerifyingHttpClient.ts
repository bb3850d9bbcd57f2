/**
 * An HTTP client that authenticates the server on each new connection before sending a request. `fetch` has no hook for
 * this, so the client uses `node:https` with a `dial` function that returns only verified sockets.
 */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Effect, FiberSet, Scope } from "effect"
import { HttpClient, type HttpClientResponse } from "effect/http"
import { Agent as PlainAgent, type AgentOptions, type ClientRequestArgs } from "node:http"
import { Agent } from "node:https"
import type { Socket } from "node:net"
import type { Duplex } from "node:stream"

export type Dial = (to: { readonly host: string; readonly port: number }) => Effect.Effect<Socket, Error>

/** HTTP agent options. The timeout closes only idle connections; a pending request may wait indefinitely. */
const options = { keepAlive: true, timeout: 30_000 }

/** The limit for a DNS lookup and handshake. Node.js does not notify an agent when the request is aborted. */
const dialMillisMax = 30_000

class VerifyingAgent extends Agent {
  readonly #dial: Dial
  readonly #run: (effect: Effect.Effect<void>) => unknown

  constructor(dial: Dial, run: (effect: Effect.Effect<void>) => unknown) {
    super(options)
    this.#dial = dial
    this.#run = run
  }

  override createConnection(
    { host, port }: ClientRequestArgs,
    callback: (error: Error | null, socket?: Duplex) => void
  ): undefined {
    const dialed = this.#dial({ host: host ?? "localhost", port: Number(port ?? 443) }).pipe(
      Effect.timeout(dialMillisMax)
    )
    this.#run(Effect.match(dialed, { onFailure: callback, onSuccess: (socket) => callback(null, socket) }))
  }
}

export interface Options {
  /** Without `dial`, connections use `socket`, and HTTPS gets the default checks of Node.js. */
  readonly dial?: Dial
  readonly socket?: AgentOptions
  /** Closing the scope ends all connections and handshakes. Without a scope, only their timeouts end them. */
  readonly scope?: Scope.Scope | undefined
}

export const make = Effect.fnUntraced(function*({ dial, scope = Scope.makeUnsafe(), socket }: Options = {}) {
  const http = new PlainAgent({ ...options, ...socket })
  const https: Agent = dial === undefined
    ? new Agent({ ...options, ...socket })
    : new VerifyingAgent(dial, (handshake) => fork(handshake))
  // Finalizers run in reverse order, so no handshake can add a socket to a destroyed agent.
  yield* Scope.addFinalizer(scope, Effect.sync(() => [http, https].forEach((agent) => agent.destroy())))
  const fork = yield* Scope.provide(FiberSet.makeRuntime(), scope)
  const client = yield* Effect.provideService(NodeHttpClient.makeNodeHttp, NodeHttpClient.HttpAgent, { http, https })
  return HttpClient.tap(client, drainIfEmpty)
})

/** Callers do not read an empty body, but Node.js reuses or frees a connection only after the response was read. */
const drainIfEmpty = (response: HttpClientResponse.HttpClientResponse): Effect.Effect<void> =>
  response.status === 204 ? Effect.ignore(response.arrayBuffer) : Effect.void
