/**
 * Adds the streaming API to the HTTP transport. The connection manager selects the kind of each connection. Watches
 * always use HTTP.
 */
import { Effect } from "effect"
import { NoAnswer } from "../../ClientErrors.ts"
import type { Link } from "../ClientTransport.ts"
import { type NetworkTransport, NoStream } from "../NetworkTransport.ts"
import type { DialSocket } from "./MessageSocket.ts"
import { StreamingConnection } from "./StreamingConnection.ts"

export const withStreaming = (http: NetworkTransport, dial: DialSocket): NetworkTransport => {
  let hasStreamed = false
  const connectStream: NetworkTransport["connect"] = (address, onOutcomes, options) =>
    Effect.gen(function*() {
      const socket = yield* dial(address)
      const connection = yield* StreamingConnection.open(socket, onOutcomes, options ?? {})
      hasStreamed = true
      return {
        ...socket.rotation,
        address,
        send: (groups) => connection.send(groups),
        ended: Effect.flatMap(connection.ended, (why) => Effect.fail(new NoAnswer({ address, why })))
      } satisfies Link
    }).pipe(
      // A wrapper around `fetch` may reach an address that a direct connection cannot, which a probe then shows.
      Effect.mapError(({ isKeyKnown, kind, why }) =>
        NoStream.of(address, why, kind === "unreachable" && !hasStreamed ? "failed" : kind, isKeyKnown)
      )
    )
  return {
    ...http,
    capabilities: { canStream: true, canFallBack: true, keepsSpare: true },
    connect: (address, onOutcomes, options) =>
      (options?.kind === "stream" ? connectStream : http.connect)(address, onOutcomes, options)
  }
}
