/** Real nodes that receive SIGTERM while many clients are connected. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Outcome } from "../../../src/api/rpc/StreamProtocol.ts"
import * as StreamProtocolClient from "../../../src/client/transport/StreamProtocolClient.ts"
import { remainingConnectionsMax } from "../../../src/server/streams/ClientDrain.ts"
import { connect, type Item } from "../../ports/http/streaming/RawWebSocket.ts"
import * as Cluster from "../../support/Cluster.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { untilTrue } from "../../support/Until.ts"

// No test can pass through the drain's timeout, and a busy machine causes no election.
const flags = ["--shutdown-drain-millis=3600000", "--election-millis-min=2000", "--election-millis-max=2500"]

const connectMany = Effect.fnUntraced(function*({ httpPort }: TestNode) {
  const clients = yield* Effect.replicateEffect(connect(`127.0.0.1:${httpPort}`), remainingConnectionsMax + 1)
  for (const { first } of clients) assert.include(first, { ready: true })
  const close = Effect.sync(() => clients.forEach(({ socket }) => socket.close()))
  const send = (request: Item) => clients.forEach(({ socket }) => socket.send(JSON.stringify([request])))
  const receive = (until: (item: Item) => boolean) =>
    Effect.forEach(clients, ({ next }) => Effect.repeat(next, { until }))
  // Otherwise the node's idle timeout would end the drain.
  yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.sync(() => send({ id: 0, op: "ping" })), "10 seconds")))
  return { close, send, receive }
})

it.live("a stopping leader notifies its clients, serves them until they have left, and exits with 0", () =>
  Effect.gen(function*() {
    const { leader } = yield* Cluster.caughtUp((yield* Cluster.start({ flags })).nodes)
    const clients = yield* connectMany(leader)
    const outcomes: Array<Outcome> = []
    const rpcAddress = { host: "127.0.0.1", port: leader.rpcPort }
    yield* (yield* StreamProtocolClient.open(rpcAddress, (batch) => void outcomes.push(...batch))).ready
    yield* leader.process().kill("SIGTERM")
    yield* clients.receive(({ ready }) => ready === false)
    yield* untilTrue(() => outcomes.some((outcome) => "isDraining" in outcome))
    assert.strictEqual((yield* leader.request("GET", "/readyz")).status, 503)
    clients.send({ id: 1, op: "open", ttlMs: 60_000 })
    yield* clients.receive(({ status }) => status === 201)
    yield* clients.close
    assert.strictEqual((yield* leader.process().ended).code, 0)
  }))

it.live("nodes that stop together do not wait for clients that cannot move", () =>
  Effect.gen(function*() {
    const { nodes } = yield* Cluster.start({ flags })
    yield* Cluster.caughtUp(nodes)
    yield* Effect.forEach(nodes, connectMany)
    for (const node of nodes) yield* node.process().kill("SIGTERM")
    for (const node of nodes) assert.strictEqual((yield* node.process().ended).code, 0)
    for (const node of nodes) assert.include(node.said(), "draining clients")
  }))
