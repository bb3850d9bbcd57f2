/**
 * Lets connected clients move to other nodes before a graceful shutdown. Thousands of clients that lost their
 * connections at once would need longer to reconnect than their leases last. The node therefore reports that it is not
 * ready, and keeps serving each client until that client has replaced its connection.
 */
import { Context, Effect, Layer, Schedule } from "effect"
import { RaftNode } from "../../node/RaftNode.ts"
import { Traffic } from "../metrics/TrafficCounters.ts"

export interface ClientDrain {
  readonly isActive: () => boolean
  readonly millisMax: number
  /** Returns when few clients remain, when no other node could serve them, or after `millisMax`. */
  readonly run: Effect.Effect<void>
}

export const ClientDrain = Context.Reference<ClientDrain>("server/ClientDrain", {
  defaultValue: () => ({ isActive: () => false, millisMax: 0, run: Effect.void })
})

/** The other nodes can accept this many connections in about a second. */
export const remainingConnectionsMax = 200

export const layerClientDrain = (millisMax: number) =>
  Layer.effect(
    ClientDrain,
    Effect.gen(function*() {
      const [node, traffic] = [yield* RaftNode, yield* Traffic]
      const connections = () => traffic.streamConnections + traffic.rpcConnections
      // If all nodes stop together, leadership returns to a stopping node, so that none waits for the others.
      const isUseful = Effect.map(
        node.status,
        ({ role, stalled }) =>
          connections() > remainingConnectionsMax && role !== "Leader" && (stalled ?? node.freshness.staleness) === null
      )
      let isActive = false
      const run = Effect.gen(function*() {
        if (millisMax === 0 || connections() <= remainingConnectionsMax) return
        yield* node.handOver
        isActive = true
        yield* Effect.annotateLogs(Effect.logInfo("draining clients before shutdown"), { connections: connections() })
        yield* Effect.repeat(isUseful, { while: (useful) => useful, schedule: Schedule.spaced("100 millis") })
      })
      return { isActive: () => isActive, millisMax, run: Effect.asVoid(Effect.timeoutOption(run, millisMax)) }
    })
  )
