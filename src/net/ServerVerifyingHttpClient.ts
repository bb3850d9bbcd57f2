/**
 * An HTTP client that authenticates the server on each new connection before sending a request. `fetch` has no hook for
 * this, so the client uses `node:https` with a `dial` function that returns only verified sockets.
 */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { type Context, Effect } from "effect"
import { HttpClient, type HttpClientResponse } from "effect/http"
import { Agent as PlainAgent, type AgentOptions, type ClientRequestArgs } from "node:http"
import { Agent } from "node:https"
import type { Socket } from "node:net"
import type { Duplex } from "node:stream"

export type Dial = (to: { readonly host: string; readonly port: number }) => Effect.Effect<Socket, Error>

/** HTTP agent options. The timeout closes only idle connections; a pending request may wait indefinitely. */
const options = { keepAlive: true, timeout: 30_000 }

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
    const dialed = this.#dial({ host: host ?? "localhost", port: Number(port ?? 443) })
    this.#run(Effect.match(dialed, { onFailure: callback, onSuccess: (socket) => callback(null, socket) }))
  }
}

/** Creates the HTTP client. Without `dial`, connections use `socket`, and HTTPS gets the default checks of Node.js. */
export const make = (dial?: Dial, socket: AgentOptions = {}): Effect.Effect<HttpClient.HttpClient> =>
  Effect.contextWith((context: Context.Context<never>) =>
    Effect.provideService(NodeHttpClient.makeNodeHttp, NodeHttpClient.HttpAgent, {
      http: new PlainAgent({ ...options, ...socket }),
      https: dial === undefined
        ? new Agent({ ...options, ...socket })
        : new VerifyingAgent(dial, Effect.runForkWith(context))
    })
  ).pipe(Effect.map(HttpClient.tap(drainIfEmpty)))

/** Callers do not read an empty body, but Node.js reuses or frees a connection only after the response was read. */
const drainIfEmpty = (response: HttpClientResponse.HttpClientResponse): Effect.Effect<void> =>
  response.status === 204 ? Effect.ignore(response.arrayBuffer) : Effect.void
