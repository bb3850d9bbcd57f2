/**
 * Reports the buffers of the HTTP port's connections, and large request bodies, to the memory budget for clients.
 */
import { type IncomingMessage, type Server, ServerResponse } from "node:http"
import type { Socket } from "node:net"
import { type ClientMemory, ConnectionBuffers, smallBufferBytes } from "../../net/ClientMemory.ts"
import type { Pipelining } from "./PipeliningThrottle.ts"

/** A body is kept as bytes and as text until its response has been sent. */
const bodyOverhead = 2

const bodyBytesMaxOf = ({ headers }: IncomingMessage): number =>
  "transfer-encoding" in headers ? Infinity : Number(headers["content-length"] ?? 0)

const bySocket = new WeakMap<Socket, ConnectionBuffers>()

/** Undefined if the node has no memory limit. A WebSocket reports its own messages. */
export const buffersOf = (socket: Socket): ConnectionBuffers | undefined => bySocket.get(socket)

/** Reports its output. Node.js has no event for the end of a response that is queued behind another. */
export class TrackedResponse<Request extends IncomingMessage = IncomingMessage> extends ServerResponse<Request> {
  override end(...args: Array<unknown>): this {
    super.end(...args as Parameters<ServerResponse["end"]>)
    bySocket.get(this.req.socket)?.changed()
    return this
  }
}

/** Returns a function that starts tracking a connection of the server. */
export const makeTracker = (
  server: Server,
  memory: ClientMemory | null,
  pipelining: Pipelining
): (socket: Socket) => void => {
  if (memory === null) return () => {}
  for (const event of ["request", "checkContinue"] as const) {
    server.on(event, (request, response) => {
      const buffers = bySocket.get(request.socket)!
      request.on("end", () => {
        // The input may include later pipelined requests.
        const bytes = Math.min(buffers.consumed(), bodyBytesMaxOf(request))
        if (bytes <= smallBufferBytes || response.writableEnded || response.destroyed) return
        buffers.retain(bytes * bodyOverhead)
        response.once("close", () => buffers.release(bytes * bodyOverhead))
      })
    })
  }
  return (socket) => {
    const unreadBytes = () => socket.writableLength + pipelining.queuedBytes(socket)
    bySocket.set(socket, new ConnectionBuffers(memory, socket, unreadBytes))
  }
}
