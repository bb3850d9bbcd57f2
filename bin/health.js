/**
 * The container image's health check: exits with 0 if this container's node responds. The node's side of the socket is
 * in `src/cli/daemon/HealthCheckSocket.ts`.
 */
import { readlinkSync } from "node:fs"
import { connect } from "node:net"

// A node that closes the connection without a response is stopping. The caller's timeout covers a hung node.
connect(`\0holdfast-${readlinkSync("/proc/self/ns/mnt")}`)
  .on("data", () => process.exit(0))
  .on("error", () => process.exit(1))
  .on("end", () => process.exit(1))
