/**
 * TCP servers that a client takes for a node: a relay with faults, a server that never responds, and an impostor.
 */
import { Effect } from "effect"
import type { Buffer } from "node:buffer"
import { createServer, type Server } from "node:net"
import * as Tls from "node:tls"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import * as Listener from "../../support/Listener.ts"
import { relayTo } from "../../support/Relay.ts"
import { urlOf } from "./Cluster.ts"

/** Listens on loopback until the scope closes. */
export const listen = (server: Server) =>
  Effect.map(Listener.listen(server), (listener) => ({ ...listener, url: urlOf(listener.port) }))

export const faulty = Effect.fnUntraced(function*(port: number, at?: { readonly host: string; readonly port: number }) {
  const relay = yield* relayTo(port, at)
  let activeAt = 0
  relay.observe = () => (activeAt = performance.now())
  return {
    url: urlOf(relay.port),
    port: relay.port,
    /** Returns when the proxy last forwarded anything. */
    activeAt: () => activeAt,
    /** Sets whether the proxy closes new connections at once. */
    refuse: (refuses: boolean) => Effect.sync(() => void (relay.target = refuses ? null : port)),
    /** Stops all traffic from now on, without closing any connection. */
    partition: Effect.sync(() => (["onward", "back"] as const).forEach(relay.hold)),
    /** Drops the responses on the open connections. */
    dropResponses: Effect.sync(() => relay.breakOpen("drop responses")),
    /** Drops all traffic on the open connections, as a firewall does that has lost its state. New connections work. */
    forget: Effect.sync(() => relay.breakOpen("drop all")),
    /** Closes each open connection at its next request, as a load balancer does that has lost its state. */
    closeOnUse: Effect.sync(() => relay.breakOpen("close on use")),
    /** Closes the client's side of the open connections. The node does not notice. */
    reset: Effect.sync(() => relay.breakOpen("close"))
  }
})

/** Accepts connections and never responds, like a frozen node. */
export const silent = Effect.suspend(() => listen(createServer((socket) => socket.resume())))

/** Has a certificate that is valid for its address but is not trusted. It counts closed connections and bytes. */
export const impostor = Effect.gen(function*() {
  const { certificate: cert, privateKey: key } = newKey(["127.0.0.1"])
  const seen = { closed: 0, bytes: 0 }
  const server = Tls.createServer({ cert, key }, (client) => {
    client.on("error", () => {}).on("data", (bytes: Buffer) => (seen.bytes += bytes.length))
  })
  server.on("connection", (socket) => socket.on("close", () => (seen.closed += 1)))
  return { url: (yield* listen(server)).url, seen }
})
