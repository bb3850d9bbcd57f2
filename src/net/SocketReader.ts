/**
 * Reads a `node:net` socket through Effect's `Socket`. While the consumer is not reading, the socket buffers data up to
 * its high-water mark, and then TCP flow control slows the sender down.
 *
 * Writes go to the `node:net` socket directly. `Socket.Writer` waits for the drain event and does not report the
 * backlog, but a node must never wait for a slow peer or client.
 */
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { Cause, Effect, type Scope } from "effect"
import type { Socket } from "effect/socket"
import type { Socket as NetSocket } from "node:net"
import type { BytePull } from "./Framing.ts"

/**
 * Returns a reader that ends after the last byte if the socket closes normally, and fails if the connection breaks.
 * Closing the scope detaches the reader but leaves the socket open, so that the socket can be upgraded to TLS.
 */
export const readSocket = Effect.fnUntraced(function*(
  net: NetSocket
): Effect.fn.Return<BytePull<Socket.SocketError>, never, Scope.Scope> {
  // An error event without a listener would crash the process after the reader has detached.
  net.on("error", () => {})
  const socket = yield* NodeSocket.fromDuplex(Effect.succeed(net))
  // Only opening can fail, and the socket is open already.
  const { pull } = yield* Effect.orDie(socket.reader)
  // The reader would wait forever for events that were emitted before it attached.
  if (net.closed || net.readableEnded) return Cause.done()
  // The socket has no text encoding, so every chunk is bytes.
  return pull.pipe(Effect.catch(endOrFail)) as BytePull<Socket.SocketError>
})

const endOrFail = (error: Socket.SocketError): Effect.Effect<never, Socket.SocketError | Cause.Done> =>
  error.reason._tag === "SocketCloseError" && error.reason.code === normalClosure ? Cause.done() : Effect.fail(error)

const normalClosure = 1000

/** Returns the underlying Node.js error of a failed read, if any. */
export const causeOf = ({ reason }: Socket.SocketError): unknown => "cause" in reason ? reason.cause : undefined

/** The operating system's or OpenSSL's name for an error, such as `ECONNREFUSED`. */
export const errorCode = (cause: unknown): string | undefined =>
  cause instanceof Error && "code" in cause ? String(cause.code) : undefined
