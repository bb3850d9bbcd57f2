/**
 * Proxies between a client and a node. They inject network faults, record plaintext requests, or terminate TLS with a
 * certificate that is not the cluster's.
 */
import { Effect } from "effect"
import type { Buffer } from "node:buffer"
import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net"
import * as Tls from "node:tls"
import type { ClusterKey } from "../../src/net/ClusterKeyFile.ts"
import { urlOf } from "./Cluster.ts"

/** Listens on loopback until the scope closes. Returns the URL, and a function that registers a socket for cleanup. */
export const listen = Effect.fnUntraced(function*(server: Server, host = "127.0.0.1", port = 0) {
  const sockets = new Set<Socket>()
  const track = (socket: Socket): Socket => {
    sockets.add(socket)
    return socket.setNoDelay().on("error", () => {}).on("close", () => sockets.delete(socket))
  }
  server.on("connection", track)
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(port, host), "listening")),
    () =>
      Effect.sync(() => {
        server.close()
        for (const socket of sockets) socket.destroy()
      })
  )
  const { port: chosen } = server.address() as AddressInfo
  return { url: urlOf(chosen), port: chosen, track }
})

interface Link {
  readonly client: Socket
  dropsRequests: boolean
  dropsResponses: boolean
  closesOnUse: boolean
}

export const faulty = Effect.fnUntraced(function*(port: number, at?: { readonly host: string; readonly port: number }) {
  const server = createServer()
  const { port: ownPort, track, url } = yield* listen(server, at?.host, at?.port)
  let activeAt = 0
  const links: Array<Link> = []
  let isPartitioned = false
  let refuses = false
  server.on("connection", (client) => {
    if (refuses) return void client.destroy()
    const link: Link = { client, dropsRequests: false, dropsResponses: false, closesOnUse: false }
    links.push(link)
    const node = track(connect(port, "127.0.0.1"))
    const isIntact = () => !isPartitioned && !link.dropsResponses
    client.on("close", () => isIntact() && node.destroy()).on("data", (bytes) => {
      activeAt = performance.now()
      if (link.closesOnUse) client.destroy()
      else if (!isPartitioned && !link.dropsRequests) node.write(bytes)
    })
    node.on("data", (bytes) => isIntact() && client.write(bytes)).on("close", () => isIntact() && client.destroy())
  })
  return {
    url,
    port: ownPort,
    /** Returns when a client last sent anything. */
    activeAt: () => activeAt,
    /** Sets whether the proxy closes new connections at once. */
    refuse: (value: boolean) => Effect.sync(() => void (refuses = value)),
    /** Drops all traffic from now on, without closing any connection. */
    partition: Effect.sync(() => void (isPartitioned = true)),
    /** Drops the responses on the open connections. The node does not notice. */
    dropResponses: Effect.sync(() => links.forEach((link) => (link.dropsResponses = true))),
    /** Drops all traffic on the open connections, as a firewall does that has lost its state. New connections work. */
    forget: Effect.sync(() => links.forEach((link) => (link.dropsRequests = link.dropsResponses = true))),
    /** Closes each open connection at its next request, as a load balancer does that has lost its state. */
    closeOnUse: Effect.sync(() => links.forEach((link) => (link.closesOnUse = true))),
    /** Closes the client's side of the connections that drop responses. */
    reset: Effect.sync(() => links.forEach(({ client, dropsResponses }) => dropsResponses && client.destroy()))
  }
})

/** Accepts connections and never responds, like a frozen node. */
export const silent = Effect.gen(function*() {
  const open = new Set<Socket>()
  const server = createServer((socket) => open.add(socket.resume().on("close", () => open.delete(socket))))
  return { url: (yield* listen(server)).url, openConnections: () => open.size }
})

const connectTls = (port: number) => Tls.connect({ host: "127.0.0.1", port, rejectUnauthorized: false })

/**
 * Acts as a node of an open cluster: accepts plain HTTP, and adds an access key to each request. It records everything
 * that clients send.
 */
export const plaintext = Effect.fnUntraced(function*(port: number, key: string) {
  const server = createServer()
  const { track, url } = yield* listen(server)
  let sent = ""
  server.on("connection", (client) => {
    const node = track(connectTls(port))
    node.pipe(client).on("close", () => node.destroy()).on("data", (bytes: Buffer) => {
      const text = bytes.toString("latin1")
      sent += text
      node.write(text.replace(" HTTP/1.1\r\n", `$&Authorization: Bearer ${key}\r\n`), "latin1")
    })
  })
  return { url: url.replace("https:", "http:"), sent: () => sent }
})

/** Terminates TLS with this certificate, and forwards to a node. It counts closed connections and requests. */
export const terminating = Effect.fnUntraced(function*({ certificate, privateKey }: ClusterKey, port: number) {
  const server = Tls.createServer({ cert: certificate, key: privateKey })
  const { track, url } = yield* listen(server)
  const seen = { closed: 0, bytes: 0 }
  const posts: Array<string> = []
  let delayMillis = 0
  server.on("connection", (socket) => socket.on("close", () => (seen.closed += 1)))
  server.on("secureConnection", (client) => {
    const node = track(connectTls(port))
    track(client).on("close", () => node.destroy()).on("data", (bytes: Buffer) => {
      const [, path] = /^POST (\S+)/.exec(bytes.toString("latin1")) ?? []
      seen.bytes += bytes.length
      if (path !== undefined) posts.push(path)
      if (path !== undefined && delayMillis > 0) {
        node.cork()
        setTimeout(() => node.uncork(), delayMillis).unref()
      }
      node.write(bytes)
    })
    node.pipe(client)
  })
  return {
    url,
    seen,
    /** Returns the number of POST requests whose path contains the text. */
    posts: (text = "") => posts.filter((path) => path.includes(text)).length,
    /** Delays every later POST request. Connections and health checks stay fast, as on a node with a slow disk. */
    delayPosts: (millis: number) => Effect.sync(() => void (delayMillis = millis))
  }
})
