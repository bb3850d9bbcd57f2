/**
 * Measures when a killed process has closed its connections. The kernel frees the memory of a dead process before it
 * closes its sockets. Until then no other process can notice the death.
 */
import { Effect } from "effect"
import { connect } from "node:net"
import { nowMillis } from "../../test/support/Now.ts"
import type { TestNode } from "../../test/support/TestNode.ts"

export interface CloseWatcher {
  /** The time at which the connection closed, or null while it is open. */
  readonly at: () => number | null
}

/** Holds an idle connection to the node until the scope closes. */
export const watch = ({ host = "127.0.0.1", httpPort }: TestNode) =>
  Effect.map(
    Effect.acquireRelease(
      Effect.sync(() => {
        const watched: { at: number | null } = { at: null }
        const socket = connect(httpPort, host)
        // `close` is emitted for a reset as well.
        socket.on("error", () => {}).on("close", () => watched.at ??= nowMillis()).resume()
        return { socket, watched }
      }),
      ({ socket }) => Effect.sync(() => socket.destroy())
    ),
    ({ watched }): CloseWatcher => ({ at: () => watched.at })
  )
