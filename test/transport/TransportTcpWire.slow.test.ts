/**
 * Behavior that needs real sockets: arbitrary chunking, ports in use, synchronous writes to the kernel, and fast
 * detection of a dead peer.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Logger, Queue, Random, Scope } from "effect"
import * as Net from "node:net"
import { Worker } from "node:worker_threads"
import { NodeId } from "../../src/raft/Membership.ts"
import { encodeFrame, Frame } from "../../src/transport/Frame.ts"
import type { Address, TransportError } from "../../src/transport/Transport.ts"
import * as TransportTcp from "../../src/transport/TransportTcp.ts"
import { listenPaused } from "../support/Listener.ts"
import { makeRelay } from "../support/Relay.ts"
import { opening } from "./Bytes.ts"
import type { Data } from "./listener.worker.ts"
import { type Logs, makeLogs } from "./Logs.ts"
import { helloOf, numbered, openNode, type TestNode } from "./Node.ts"
import { freePort, host, onFreePort } from "./TcpHarness.ts"
import { portTaken, receivedAt, stateAt } from "./workerMemoryLayout.ts"

const [n1, n2, n3] = [NodeId.make("n1"), NodeId.make("n2"), NodeId.make("n3")]

/** Opens a node with these peer addresses on a free port. */
const open = (id: NodeId, peers: ReadonlyArray<readonly [NodeId, Address]>) =>
  onFreePort((port) =>
    Effect.provide(openNode(id, new Map(peers), `store-of-${id}`), TransportTcp.layer({ listen: { host, port } }))
  )

interface Raw {
  readonly socket: Net.Socket
  /** Waits until the remote side closes, and returns all received bytes. */
  readonly end: Effect.Effect<Buffer>
}

const connect = (port: number): Effect.Effect<Raw, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.callback<Raw>((resume) => {
      const chunks: Array<Buffer> = []
      const socket = Net.connect({ port, host, noDelay: true })
      const closed = new Promise<Buffer>((settle) => socket.on("close", () => settle(Buffer.concat(chunks))))
      socket.on("data", (chunk: Buffer) => chunks.push(chunk)).on("error", () => {})
      socket.on("connect", () => resume(Effect.succeed({ socket, end: Effect.promise(() => closed) })))
    }),
    ({ socket }) => Effect.sync(() => socket.destroy())
  )

const take = (node: TestNode) =>
  Queue.take(node.events).pipe(
    Effect.timeoutOrElse({ duration: "60 seconds", orElse: () => Effect.die("timed out") })
  )

const preamble = opening
const hello = encodeFrame(Frame.Hello({ hello: helloOf(n2, "raw") }))
const votes = encodeFrame(Frame.Messages({ messages: [numbered(1)] }))

/** Two linked nodes. The first listens on `port`. */
const pair = Effect.gen(function*() {
  const logs = makeLogs()
  const relay = yield* makeRelay
  const [a, port] = yield* logs.keep(open(n1, [[n2, { host, port: relay.port }]]))
  const [b, target] = yield* Effect.provide(open(n2, [[n1, { host, port }]]), Logger.layer([]))
  relay.target = target
  assert.strictEqual((yield* take(a))._tag, "Connected")
  assert.strictEqual((yield* take(b))._tag, "Connected")
  logs.lines.length = 0
  return { a, b, port, logs }
})

const expectUndisturbed = Effect.fnUntraced(function*(a: TestNode, b: TestNode) {
  yield* a.offer(n2, [numbered(1)])
  yield* b.offer(n1, [numbered(2)])
  assert.strictEqual((yield* take(a))._tag, "Received")
  assert.strictEqual((yield* take(b))._tag, "Received")
})

describe("invalid bytes on the Raft port", () => {
  const http = new TextEncoder().encode("POST /v1/sessions HTTP/1.1\r\nHost: x\r\n\r\n")
  const noise = Uint8Array.from({ length: 100_000 }, (_, n) => (n * 7919) >> 3)
  const giant = Uint8Array.from(votes)
  giant.fill(0xff, 0, 4)
  const corrupt = Uint8Array.from(hello)
  corrupt[20]! ^= 1
  const notHoldfast = "not the Holdfast peer protocol"
  const cases: ReadonlyArray<readonly [string, ReadonlyArray<Uint8Array>, string]> = [
    ["an HTTP request", [http], notHoldfast],
    ["noise", [noise], notHoldfast],
    ["noise after a preamble", [preamble, noise], "frame exceeds the size limit"],
    ["a length of 4 GiB", [preamble, giant], "frame exceeds the size limit"],
    ["a corrupt hello", [preamble, corrupt], "malformed frame"],
    ["messages before a hello", [preamble, votes], "unexpected frame"]
  ]

  it.live.each(cases)(
    "invalid bytes close only their own connection, with one warning: %s",
    ([, sent, reason]) =>
      Effect.gen(function*() {
        const { a, b, logs, port } = yield* pair
        const raw = yield* connect(port)
        for (const bytes of sent) raw.socket.write(bytes)
        yield* raw.end
        assert.deepStrictEqual(logs.warnings(), [`Closed a connection: ${reason}`])
        yield* expectUndisturbed(a, b)
      })
  )

  it.live("a connection that closes in the middle of a frame causes one warning", () =>
    Effect.gen(function*() {
      const { a, b, logs, port } = yield* pair
      const raw = yield* connect(port)
      raw.socket.write(preamble)
      raw.socket.end(hello.subarray(0, hello.length - 1))
      yield* raw.end
      assert.deepStrictEqual(logs.warnings(), ["Closed a connection: closed in the middle of a frame"])
      yield* expectUndisturbed(a, b)
    }))

  it.live("500 connections that send random bytes do not disturb an existing link", () =>
    Effect.gen(function*() {
      const { a, b, port } = yield* pair
      for (let times = 0; times < 10; times++) {
        const raws = yield* Effect.replicateEffect(connect(port), 50)
        for (const { socket } of raws) {
          const length = yield* Random.nextIntBetween(1, 400)
          const bytes = new Uint8Array(length)
          for (let at = 0; at < length; at++) bytes[at] = yield* Random.nextIntBetween(0, 255)
          if (yield* Random.nextBoolean) socket.write(preamble)
          socket.end(bytes)
        }
        for (const { end } of raws) yield* end
      }
      yield* expectUndisturbed(a, b)
    }).pipe(Random.withSeed("noise")))
})

describe("a peer on real sockets", () => {
  it.live("two nodes connect and exchange messages when bytes arrive one at a time", () =>
    Effect.gen(function*() {
      const relays = [yield* makeRelay, yield* makeRelay]
      for (const relay of relays) relay.chunkBytes = 1
      const [a, portA] = yield* open(n1, [[n2, { host, port: relays[0]!.port }]])
      const [b, portB] = yield* open(n2, [[n1, { host, port: relays[1]!.port }]])
      relays[0]!.target = portB
      relays[1]!.target = portA
      for (const node of [a, b]) assert.strictEqual((yield* take(node))._tag, "Connected")
      const messages = [numbered(1, 300), numbered(2), numbered(3, 100)]
      yield* a.offer(n2, messages)
      const received = yield* take(b)
      assert.deepStrictEqual(received._tag === "Received" && received.messages, messages)
    }).pipe(Effect.provide(Logger.layer([]))))

  it.live(
    "a peer receives a message before the sender's event loop runs again, and its exit is detected immediately",
    () =>
      Effect.gen(function*() {
        const { logs, node, shared, thread } = yield* linkedWithThread
        for (const send of [node.offer, node.send, node.offer]) {
          const before = Atomics.load(shared, receivedAt)
          yield* send(n2, [numbered(1)])
          // This thread is blocked until the worker has received the message.
          assert.oneOf(Atomics.wait(shared, receivedAt, before, 30_000), ["ok", "not-equal"])
          assert.strictEqual(Atomics.load(shared, receivedAt), before + 1)
        }
        yield* Effect.forkChild(Effect.promise(() => thread.terminate()))
        assert.strictEqual((yield* take(node))._tag, "Disconnected")
        // The close is detected directly, not by the keep-alive timeout.
        const lost = logs.lines.find(({ message }) => message === "Lost the link to a peer")
        assert.match(
          String(lost?.annotations["reason"]),
          /^(closed|reset) by the remote side|^the connection in the other direction/
        )
      }),
    120_000
  )

  it.live("a node is rejected with wrong-node if it is not the node that was dialed", () =>
    Effect.gen(function*() {
      const silent = yield* listenPaused((socket) => socket.resume())
      const [c, port] = yield* open(n3, [[n1, { host, port: silent.port }]])
      yield* open(n1, [[n2, { host, port }]])
      const event = yield* take(c)
      assert.deepStrictEqual(event._tag === "Refused" && event.refusal, {
        reason: "wrong-node",
        message: "n3 responded at the address of n2"
      })
    }).pipe(Effect.provide(Logger.layer([]))))
})

describe("the Raft port", () => {
  const refusal = (address: Address) =>
    Effect.provide(openNode(n1, new Map(), "store"), TransportTcp.layer({ listen: address })).pipe(Effect.flip)

  it.live("listening fails with the address and advice if the Raft port is in use", () =>
    Effect.gen(function*() {
      const { port } = yield* listenPaused()
      const error = yield* refusal({ host, port })
      assert.strictEqual(
        error.message,
        `cannot listen for peers on ${host}:${port}: the port is in use; ` +
          "stop the program that uses it, or choose another Raft port"
      )
    }))

  it.live("listening fails with the address if the host is not an address of this machine", () =>
    Effect.gen(function*() {
      const error = yield* refusal({ host: "192.0.2.1", port: 0 })
      assert.include(error.message, "192.0.2.1:0: the host is not an address of this machine")
    }))

  it.live("closing the transport releases the Raft port and closes its connections", () =>
    Effect.gen(function*() {
      const scope = yield* Scope.make()
      const [, port] = yield* Scope.provide(open(n1, []), scope)
      const raw = yield* connect(port)
      yield* Scope.close(scope, Exit.void)
      yield* raw.end
      yield* Effect.provide(openNode(n1, new Map(), "store"), TransportTcp.layer({ listen: { host, port } }))
      assert.isTrue(raw.socket.destroyed)
    }))
})

interface WithThread {
  readonly logs: Logs
  readonly node: TestNode
  readonly thread: Worker
  readonly shared: Int32Array
}

/** A node that is linked directly, without a relay, to a peer in a worker thread. */
const linkedWithThread: Effect.Effect<WithThread, TransportError, Scope.Scope> = Effect.gen(function*() {
  const port = yield* freePort
  const logs = makeLogs()
  const [node, peerPort] = yield* logs.keep(open(n1, [[n2, { host, port }]]))
  const shared = new Int32Array(new SharedArrayBuffer(8))
  const data: Data = { self: n2, peer: n1, port, peerPort, shared }
  const thread = yield* Effect.acquireRelease(
    Effect.sync(() => new Worker(new URL("./listener.worker.ts", import.meta.url), { workerData: data })),
    (thread) => Effect.promise(() => thread.terminate())
  )
  yield* Effect.promise(async () => Atomics.waitAsync(shared, stateAt, 0).value)
  // Another process may have taken the port in the meantime.
  if (Atomics.load(shared, stateAt) === portTaken) return yield* linkedWithThread
  assert.strictEqual((yield* take(node))._tag, "Connected")
  return { logs, node, thread, shared }
})
