/**
 * Lets connected clients move to other nodes before a graceful shutdown. Thousands of clients that lost their
 * connections at once would need longer to reconnect than their leases last. The node therefore reports that it is not
 * ready, and keeps serving each client until that client has replaced its connection.
 */
import { Context, Effect, Layer } from "effect"
import { RaftNode } from "../../node/RaftNode.ts"
import { Traffic } from "../metrics/TrafficCounters.ts"

export class ClientDrain extends Context.Service<ClientDrain, {
  readonly isActive: () => boolean
  readonly millisMax: number
  /** Returns when few clients remain, when no other node could serve them, or after `millisMax`. */
  readonly run: Effect.Effect<void>
}>()("server/ClientDrain") {}

export const noDrain = ClientDrain.of({ isActive: () => false, millisMax: 0, run: Effect.void })

/** The other nodes can accept this many connections in about a second. */
export const remainingConnectionsMax = 200

/** If leadership keeps returning, the other nodes are down or stopping too, and the clients cannot move. */
const transfersMax = 3

const pollMillis = 100

export const layerClientDrain = (millisMax: number) =>
  Layer.effect(
    ClientDrain,
    Effect.gen(function*() {
      const [node, traffic] = [yield* RaftNode, yield* Traffic]
      const connections = () => traffic.streamConnections + traffic.rpcConnections
      let isActive = false
      const run = Effect.gen(function*() {
        if (millisMax === 0 || connections() <= remainingConnectionsMax) return
        isActive = true
        yield* Effect.annotateLogs(Effect.logInfo("draining clients before shutdown"), { connections: connections() })
        let transfers = 0
        while (connections() > remainingConnectionsMax && node.freshness.staleness !== "leaderless") {
          if ((yield* node.status).role === "Leader") {
            if (transfers++ === transfersMax) return
            yield* node.handOver
          }
          yield* Effect.sleep(pollMillis)
        }
      })
      return { isActive: () => isActive, millisMax, run: Effect.asVoid(Effect.timeoutOption(run, millisMax)) }
    })
  )
