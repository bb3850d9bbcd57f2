/**
 * A peer in a worker thread. It counts received messages in shared memory, so that the main thread can wait for them
 * without running its event loop. It also records there whether it could listen.
 */
import { Effect, Logger } from "effect"
import { workerData } from "node:worker_threads"
import type { NodeId } from "../../src/raft/Membership.ts"
import { Transport } from "../../src/transport/Transport.ts"
import * as TransportTcp from "../../src/transport/TransportTcp.ts"
import { helloOf, timeouts } from "./Node.ts"
import { open, portTaken, receivedAt, stateAt } from "./workerMemoryLayout.ts"

export interface Data {
  readonly self: NodeId
  readonly peer: NodeId
  readonly port: number
  readonly peerPort: number
  readonly shared: Int32Array
}

const { peer, peerPort, port, self, shared } = workerData as Data
const host = "127.0.0.1"

const report = (state: number): void => {
  Atomics.store(shared, stateAt, state)
  Atomics.notify(shared, stateAt)
}

const program = Effect.gen(function*() {
  const transport = yield* Transport
  yield* transport.open({
    self,
    peers: new Map([[peer, { host, port: peerPort }]]),
    hello: Effect.succeed(helloOf(self, "worker")),
    timeouts,
    needsKey: () => false,
    admit: () => Effect.succeed(null),
    deliver: (event) =>
      Effect.sync(() => {
        if (event._tag !== "Received") return
        Atomics.add(shared, receivedAt, event.messages.length)
        Atomics.notify(shared, receivedAt)
      })
  })
  report(open)
  return yield* Effect.never
})

Effect.runFork(
  Effect.scoped(program).pipe(
    Effect.catch(() => Effect.sync(() => report(portTaken))),
    Effect.provide([TransportTcp.layer({ listen: { host, port } }), Logger.layer([])])
  )
)
