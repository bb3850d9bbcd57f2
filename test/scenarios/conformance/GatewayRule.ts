/** Requests and responses in one form for both transports, so that a gateway applies the same rule to either. */
import { Effect } from "effect"
import type { IncomingHttpHeaders } from "node:http"
import type { Transport } from "../../support/adapters/Adapter.ts"

export type Fields = Readonly<Record<string, unknown>>

export interface Request {
  readonly transport: Transport
  /** The operation of the streaming API, or the last segment of an HTTP path, such as `renew-many`. */
  readonly op: string
  readonly fields: Fields
  /** The headers of the HTTP request, or of the stream's handshake. */
  readonly headers: IncomingHttpHeaders
  /** Identifies the HTTP request or the WebSocket message that carried the request. */
  readonly message: object
}

export interface Response {
  readonly status: number
  /** A stream has no headers. */
  readonly headers?: IncomingHttpHeaders
  readonly body: string
}

/** Each run of `forward` sends the request to the node again. */
export type Rule = (request: Request, forward: Effect.Effect<Response>) => Effect.Effect<Response>

export const forwardAll: Rule = (_, forward) => forward

/** The gateway's own response. It is JSON, so that only a client that checks the content can recognize it. */
export const ownResponse = (status: number): Effect.Effect<Response> =>
  Effect.succeed({
    status,
    headers: { "content-type": "application/json", ...status === 302 && { location: "/login" } },
    body: JSON.stringify({ message: "from the gateway" })
  })

export const fieldsOf = (body: string): Fields => body === "" ? {} : JSON.parse(body)
