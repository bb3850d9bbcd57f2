/**
 * The node's side of the container health check (`bin/health.js`). The check must reach the node in its own container,
 * and no other, regardless of the node's settings.
 *
 * The check connects to a Linux abstract socket, which needs no port or writable directory and disappears with the
 * process. Containers can share a network namespace, and with it abstract socket names. The name therefore includes the
 * ID of the mount namespace, which containers never share.
 */
import { Effect } from "effect"
import { readlinkSync } from "node:fs"
import { createServer, type Server } from "node:net"

/** Serves health checks until the scope closes. */
export const serve = Effect.acquireRelease(
  Effect.sync(() => process.platform === "linux" ? open() : null),
  (server) => Effect.sync(() => void server?.close())
)

const open = (): Server => {
  const server = createServer((socket) => socket.on("error", ignore).end("alive"))
  server.maxConnections = 8
  // Outside containers, several nodes may try to bind the same name. The error is harmless, as no check runs there.
  server.on("error", ignore).unref()
  return server.listen(`\0holdfast-${readlinkSync("/proc/self/ns/mnt")}`)
}

const ignore = () => {}
