/**
 * The admin client finds a working node among nodes that fail in different ways. If the response to a change is lost,
 * the client reports the outcome as unknown.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Stream } from "effect"
import { createServer } from "node:net"
import { preamble } from "../../src/api/rpc/Wire.ts"
import { AdminClient, statusOf } from "../../src/client/AdminClient.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import * as HttpTestServer from "../ports/http/HttpTestServer.ts"
import * as RpcTestServer from "../ports/rpc/RpcTestServer.ts"
import { listen, listenPaused } from "../support/Listener.ts"
import { relayTo } from "../support/Relay.ts"

const at = (port: number) => ({ host: "127.0.0.1", port })

const connect = (...ports: ReadonlyArray<number>) =>
  Effect.map(Layer.build(AdminClient.layer(ports.map(at))), (built) => Context.get(built, AdminClient))

const closedPort = Effect.map(Effect.scoped(listenPaused()), ({ port }) => port)

describe("AdminClient", { concurrent: true }, () => {
  it.live("AdminClient uses the first node that responds", () =>
    Effect.gen(function*() {
      const dead = yield* closedPort
      const port = yield* RpcTestServer.port
      const admin = yield* connect(dead, port)
      assert.strictEqual(admin.address, `127.0.0.1:${port}`)
      assert.strictEqual((yield* admin.members).leaderId, "node2")
      assert.strictEqual((yield* statusOf(at(port))).nodeId, "node1")
    }).pipe(Effect.provide(RpcTestServer.layer())))

  it.live("AdminClient uses a node that cannot make progress only if no other node responds", () =>
    Effect.gen(function*() {
      const context = yield* Layer.build(Layer.fresh(RpcTestServer.layer({ says: { waitsFor: "a disk" } })))
      const [stalled, healthy] = [yield* Effect.provide(RpcTestServer.port, context), yield* RpcTestServer.port]
      assert.strictEqual((yield* connect(stalled, healthy)).address, `127.0.0.1:${healthy}`)
      assert.strictEqual((yield* connect(stalled, yield* closedPort)).address, `127.0.0.1:${stalled}`)
    }).pipe(Effect.provide(RpcTestServer.layer())))

  it.live("AdminClient reports the reason for each unreachable node", () =>
    Effect.gen(function*() {
      const dead = yield* closedPort
      const http = yield* HttpTestServer.port
      const { port: closing } = yield* listen(createServer((socket) => socket.end()))
      const { port: newer } = yield* listen(
        createServer((socket) => socket.write(Uint8Array.of(...preamble.subarray(0, 7), 2)))
      )
      const error = yield* Effect.flip(connect(dead, http, closing, newer))
      assert.strictEqual(error._tag, "NoNodeAnswers")
      assert.strictEqual(
        error.message,
        `no node is reachable at 127.0.0.1:${dead} (connection refused), ` +
          `127.0.0.1:${http} (is not a Holdfast RPC port; the default RPC port is 7081), ` +
          `127.0.0.1:${closing} (ended the connection), ` +
          `127.0.0.1:${newer} (uses RPC protocol version 2, but this release uses version 1)`
      )
    }).pipe(Effect.provide(HttpTestServer.layer())))

  it.live("AdminClient tries the next node if one accepts the connection but never responds", () =>
    Effect.gen(function*() {
      const { port: mute } = yield* listenPaused()
      const port = yield* RpcTestServer.port
      assert.strictEqual((yield* connect(mute, port)).address, `127.0.0.1:${port}`)
      const error = yield* Effect.flip(connect(mute))
      assert.include(error.message, "(no response within 3 s)")
    }).pipe(Effect.provide(RpcTestServer.layer())))

  it.live("AdminClient reports an unknown host", () =>
    Effect.gen(function*() {
      const error = yield* Effect.flip(statusOf({ host: "no-such-host.invalid", port: 7081 }))
      assert.strictEqual(error.address, "no-such-host.invalid:7081")
      assert.match(error.why, /no such host|unreachable/)
    }))
})

describe("AdminClient after a lost connection", { concurrent: true }, () => {
  /** A relay to a server, which disconnects on demand. */
  const relayed = Effect.gen(function*() {
    const port = yield* RpcTestServer.port
    const relay = yield* relayTo(port)
    return { hangUp: Effect.sync(relay.cut), admin: yield* connect(relay.port) }
  })

  it.live("a membership change fails with OutcomeUnknown if the connection is lost", () =>
    Effect.gen(function*() {
      const { admin, hangUp } = yield* relayed
      const nodeId = NodeId.make("node4")
      const change = Effect.flip(admin.addMember({ nodeId, raft: "a:1" }))
      const [error] = yield* Effect.all([change, Effect.delay(hangUp, "100 millis")], { concurrency: 2 })
      assert.strictEqual(error._tag, "OutcomeUnknown")
      assert.include(error.message, "list the members before you retry")
    }).pipe(Effect.provide(RpcTestServer.layer({ admin: { addMember: () => Effect.never } }))))

  it.live("taking or downloading a snapshot fails with NodeLost if the connection is lost", () =>
    Effect.gen(function*() {
      const { admin, hangUp } = yield* relayed
      const download = Effect.flip(Stream.runDrain(admin.downloadSnapshot))
      const snapshot = Effect.flip(admin.takeSnapshot)
      const later = Effect.delay(hangUp, "200 millis")
      const [lost, unanswered] = yield* Effect.all([download, snapshot, later], { concurrency: 3 })
      assert.deepStrictEqual([lost._tag, unanswered._tag], ["NodeLost", "NodeLost"])
    }).pipe(Effect.provide(RpcTestServer.layer({
      admin: {
        takeSnapshot: Effect.never,
        downloadSnapshot: Effect.succeed(Stream.concat(Stream.make(new Uint8Array(1000)), Stream.never))
      }
    }))))
})
