/**
 * Paces the cleanup of connections that their clients have closed. A load balancer that restarts closes all of them at
 * once, and the clients must then reconnect before their leases expire. Node.js accepts one connection per iteration of
 * the event loop, so any cleanup that can wait must keep the iterations short.
 */
import { Effect } from "effect"
import type { Socket } from "node:net"
import { TimeShare } from "../../../limiters/TimeShare.ts"
import type { ConnectionLimiter } from "../../../net/ConnectionLimiter.ts"

/** A larger batch would delay heartbeats. */
export const disconnectsPerBatch = 32

/** Bounds the backlog while connections open faster than deferred ones close. */
export const deferralMillisMax = 15_000

export class Disconnects {
  readonly #urgent = new TimeShare(disconnectsPerBatch).admit()
  readonly #deferred: Effect.Effect<void>

  constructor(port: Pick<ConnectionLimiter, "hasHeadroom">) {
    let mayDefer = true
    const idle = new TimeShare((backlogMillis) => {
      mayDefer = port.hasHeadroom && backlogMillis < deferralMillisMax
      return mayDefer ? 1 : disconnectsPerBatch
    })
    // A cleanup that cannot wait counts against the urgent batch, so that an iteration never has two full batches.
    this.#deferred = Effect.flatMap(idle.admit(), () => mayDefer ? Effect.void : this.#urgent)
  }

  /** Waits until a connection may be cleaned up. A deferred cleanup would delay the withdrawal of its operations. */
  admit(hasOperations: boolean): Effect.Effect<void> {
    return hasOperations ? this.#urgent : this.#deferred
  }
}

/** Delays the end of a socket's input, and with it the TLS shutdown and the closing of the socket. */
export const deferEnd = (socket: Socket, schedule: (end: () => void) => void): void => {
  const { push } = socket
  socket.push = (chunk, encoding) => {
    if (chunk !== null) return push.call(socket, chunk, encoding)
    schedule(() => push.call(socket, null))
    return false
  }
}
