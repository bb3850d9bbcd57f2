/** Runs a mock TCP, TLS or HTTP server in this process. The server and its connections close with the scope. */
import { Effect } from "effect"
import { once } from "node:events"
import { type AddressInfo, createServer, type ListenOptions, type Server, type Socket } from "node:net"

const anyPort: ListenOptions = { host: "127.0.0.1", port: 0 }

/** Listens, by default on a free loopback port. Connection errors are ignored, because clients may reset. */
export const listen = Effect.fnUntraced(function*(server: Server, address: ListenOptions = anyPort) {
  const sockets = new Set<Socket>()
  let accepted = 0
  server.on("connection", (socket) => {
    accepted += 1
    sockets.add(socket.setNoDelay().on("error", () => {}).on("close", () => sockets.delete(socket)))
  })
  const closeConnections = Effect.sync(() => sockets.forEach((socket) => socket.destroy()))
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(address), "listening")),
    () => Effect.andThen(Effect.sync(() => server.close()), closeConnections)
  )
  const { port } = server.address() as AddressInfo
  return { server, port, acceptedConnections: () => accepted, openConnections: () => sockets.size, closeConnections }
})

/** A TCP server that reads nothing from a connection until the test resumes its socket. */
export const listenPaused = (accept?: (socket: Socket) => void, address?: ListenOptions) =>
  Effect.suspend(() => listen(createServer({ pauseOnConnect: true }, accept), address))
