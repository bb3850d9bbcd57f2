/**
 * Answers the health check of the image (`bin/health.js`), which has to find the node of its own container, whatever
 * settings that has, and no other one.
 *
 * They meet at a socket of Linux that has a name and no file. So it needs no port and no place to write, and is gone
 * with the process. Containers may share the network, and such names with it, but never their mounts: the name has the
 * number of these.
 */
import { Effect } from "effect"
import { readlinkSync } from "node:fs"
import { createServer, type Server } from "node:net"

/** Answers until the scope closes. */
export const answer = Effect.acquireRelease(
  Effect.sync(() => process.platform === "linux" ? open() : null),
  (server) => Effect.sync(() => void server?.close())
)

const open = (): Server => {
  const server = createServer((socket) => socket.on("error", ignore).end("alive"))
  server.maxConnections = 8
  // Of several nodes outside of containers the first one has the name, and nobody asks for it.
  server.on("error", ignore).unref()
  return server.listen(`\0holdfast-${readlinkSync("/proc/self/ns/mnt")}`)
}

const ignore = () => {}
