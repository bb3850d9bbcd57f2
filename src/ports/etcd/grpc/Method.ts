/**
 * Constructors for unary, server-streaming and bidirectional gRPC methods.
 */
import { Effect, type Scope, Stream } from "effect"
import type { Call } from "./Call.ts"
import type { GrpcError } from "./GrpcError.ts"
import type { Message } from "./Protobuf.ts"

export interface Method<Client> {
  readonly serve: (call: Call, client: Client) => Effect.Effect<void, GrpcError>
  /**
   * Selects the limit on open calls. `public` methods need no authentication, and `waiting` methods can stay open
   * indefinitely and release no lock. A `stream` counts only against the limit on all calls.
   */
  readonly kind: "public" | "waiting" | "unary" | "stream"
}

export type Methods<Client> = Readonly<Record<string, Method<Client>>>

/** Sends one response on a stream, waiting while the client is not reading. */
export type Send<Response> = (response: Response) => Effect.Effect<void, GrpcError>

type Decoder<Request> = Pick<Message<Request, never>, "decode">
type Encoder<Response> = Pick<Message<unknown, Response>, "encode">

export const unary = <Client, Request, Response>(
  { decode }: Decoder<Request>,
  { encode }: Encoder<Response>,
  handle: (request: Request, client: Client) => Effect.Effect<NoInfer<Response>, GrpcError>
): Method<Client> => ({
  kind: "unary",
  serve: (call, client) =>
    call.firstMessage.pipe(
      Effect.flatMap((bytes) => handle(decode(bytes), client)),
      Effect.flatMap((response) => call.sendLast(encode(response)))
    )
})

/** Defines a server-streaming method. Request messages after the first are discarded. */
export const serverStreaming = <Client, Request, Response>(
  { decode }: Decoder<Request>,
  { encode }: Encoder<Response>,
  handle: (request: Request, send: Send<NoInfer<Response>>, client: Client) => Effect.Effect<void, GrpcError>
): Method<Client> => ({
  kind: "waiting",
  serve: (call, client) =>
    Effect.flatMap(call.firstMessage, (bytes) => handle(decode(bytes), (one) => call.send(encode(one)), client))
})

export const bidirectional = <Client, Request, Response>(
  { decode }: Decoder<Request>,
  { encode }: Encoder<Response>,
  handle: (
    requests: Stream.Stream<Request, GrpcError>,
    send: Send<NoInfer<Response>>,
    client: Client
  ) => Effect.Effect<void, GrpcError, Scope.Scope>
): Method<Client> => ({
  kind: "stream",
  serve: (call, client) =>
    Effect.scoped(handle(Stream.map(call.messages, (bytes) => decode(bytes)), (one) => call.send(encode(one)), client))
})
