/**
 * The node's side of the container health check (`bin/health.js`). The check must reach the node in its own container,
 * and no other, regardless of the node's settings.
 *
 * The two use a Linux abstract socket, which needs no port or writable directory and disappears with the process.
 * Abstract names belong to the network namespace, which containers may share, so the name includes the ID of the mount
 * namespace, which they never share.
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
  // Outside containers several nodes may compete for the name. The first one wins, and nothing checks its health.
  server.on("error", ignore).unref()
  return server.listen(`\0holdfast-${readlinkSync("/proc/self/ns/mnt")}`)
}

const ignore = () => {}
