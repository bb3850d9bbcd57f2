/**
 * Proxies between a client and a node. They inject network faults, record plaintext requests, or terminate TLS with a
 * certificate that is not the cluster's.
 */
import { Effect } from "effect"
import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net"
import * as Tls from "node:tls"
import type { ClusterKey } from "../../src/net/ClusterKeyFile.ts"
import { urlOf } from "./Cluster.ts"

/** Listens on loopback until the scope closes. Returns the URL, and a function that registers a socket for cleanup. */
const listen = Effect.fnUntraced(function*(server: Server) {
  const sockets = new Set<Socket>()
  const track = (socket: Socket): Socket => {
    sockets.add(socket)
    return socket.setNoDelay().on("error", () => {}).on("close", () => sockets.delete(socket))
  }
  server.on("connection", track)
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
    () =>
      Effect.sync(() => {
        server.close()
        for (const socket of sockets) socket.destroy()
      })
  )
  return { url: urlOf((server.address() as AddressInfo).port), track }
})

interface Link {
  readonly client: Socket
  dropsResponses: boolean
}

export const faulty = Effect.fnUntraced(function*(port: number) {
  const server = createServer()
  const { track, url } = yield* listen(server)
  const links: Array<Link> = []
  let isPartitioned = false
  let refuses = false
  server.on("connection", (client) => {
    if (refuses) return void client.destroy()
    const link: Link = { client, dropsResponses: false }
    links.push(link)
    const node = track(connect(port, "127.0.0.1"))
    const isIntact = () => !isPartitioned && !link.dropsResponses
    client.on("data", (bytes) => isPartitioned || node.write(bytes)).on("close", () => isIntact() && node.destroy())
    node.on("data", (bytes) => isIntact() && client.write(bytes)).on("close", () => isIntact() && client.destroy())
  })
  return {
    url,
    /** Returns the number of connections that the proxy has forwarded. */
    connections: () => links.length,
    /** Sets whether the proxy closes new connections at once. */
    refuse: (value: boolean) => Effect.sync(() => void (refuses = value)),
    /** Drops all traffic from now on, without closing any connection. */
    partition: Effect.sync(() => void (isPartitioned = true)),
    /** Drops the responses on the open connections. The node does not notice. */
    dropResponses: Effect.sync(() => links.forEach((link) => (link.dropsResponses = true))),
    /** Closes the client's side of the connections that drop responses. */
    reset: Effect.sync(() => links.forEach(({ client, dropsResponses }) => dropsResponses && client.destroy()))
  }
})

/** Forwards plain HTTP to a node, and records everything that clients send. */
export const recording = Effect.fnUntraced(function*(port: number) {
  const server = createServer()
  const { track, url } = yield* listen(server)
  let sent = ""
  server.on("connection", (client) => {
    client.on("data", (bytes) => (sent += bytes.toString("latin1"))).pipe(track(connect(port, "127.0.0.1"))).pipe(
      client
    )
  })
  return { url: url.replace("https:", "http:"), sent: () => sent }
})

/** Terminates TLS with this certificate, and forwards to a node. It counts closed connections and request bytes. */
export const terminating = Effect.fnUntraced(function*({ certificate, privateKey }: ClusterKey, port: number) {
  const server = Tls.createServer({ cert: certificate, key: privateKey })
  const { track, url } = yield* listen(server)
  const seen = { closed: 0, bytes: 0 }
  server.on("connection", (socket) => socket.on("close", () => (seen.closed += 1)))
  server.on("secureConnection", (client) => {
    const node = track(Tls.connect({ host: "127.0.0.1", port, rejectUnauthorized: false }))
    track(client).on("data", (bytes: Uint8Array) => (seen.bytes += bytes.length)).pipe(node).pipe(client)
  })
  return { url, seen }
})
