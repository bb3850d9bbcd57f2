/**
 * The client ports of a node with a cluster key. They serve TLS and plaintext side by side, and close connections that
 * send nothing or invalid TLS.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Duration, Effect, Layer, Result, Scope } from "effect"
import type { Socket } from "node:net"
import { connect, type ConnectionOptions, type TLSSocket } from "node:tls"
import { preamble } from "../../src/api/rpc/Wire.ts"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { pinOf } from "../../src/net/Pin.ts"
import { ClusterKeys } from "../../src/transport/keys/ClusterKeys.ts"
import { OwnCertificate, parse } from "../../src/transport/keys/OperatorCertificate.ts"
import * as HttpTestServer from "../ports/http/HttpTestServer.ts"
import { encode, open, post, send } from "../ports/http/RawHttp.ts"
import * as RpcTestServer from "../ports/rpc/RpcTestServer.ts"
import { untilTrue } from "../support/Until.ts"
import { makeLogs } from "../transport/Logs.ts"

const [current, older] = [newKey([]), newKey([])]
const keys = Layer.succeed(ClusterKeys, Effect.succeed([current, older]))

/** Connects a generic TLS client and waits until its handshake completes. */
const encrypted = (port: number, options: ConnectionOptions = {}) =>
  Effect.acquireRelease(
    Effect.callback<TLSSocket>((resume) => {
      const tls = connect({ port, host: "127.0.0.1", rejectUnauthorized: false, ...options })
      tls.once("secureConnect", () => resume(Effect.succeed(tls)))
      tls.on("error", () => {})
    }),
    (tls) => Effect.sync(() => tls.destroy())
  )

const receivedBy = (socket: Socket) => {
  let received = ""
  socket.on("data", (chunk: Buffer) => {
    received += chunk.toString("latin1")
  })
  return () => received
}

const request = encode({ target: "/healthz" })
const nodePreamble = Buffer.from(preamble).toString("latin1")
const live = { excludeTestServices: true }

layer(Layer.provide(HttpTestServer.layer(), keys), live)("The HTTP port of a node with a key", (it) => {
  it.effect("the HTTP port serves both plaintext requests and consecutive requests over TLS 1.3", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      assert.strictEqual((yield* send(port, { target: "/healthz" })).status, 200)
      const client = yield* encrypted(port, { ALPNProtocols: ["h2", "http/1.1"] })
      const received = receivedBy(client)
      for (const count of [1, 2, 3]) {
        client.write(request)
        yield* untilTrue(() => received().split("HTTP/1.1 200 OK").length > count)
      }
      assert.strictEqual(client.getProtocol(), "TLSv1.3")
      assert.isFalse(client.alpnProtocol)
    }))

  it.effect.each([40_000, 1_000_000])(
    "a request over TLS with %d bytes of headers gets status 431, and loses its connection",
    (bytes) =>
      Effect.gen(function*() {
        const client = yield* encrypted(yield* HttpTestServer.port)
        const received = receivedBy(client)
        client.write(encode({ target: "/healthz", headers: { padding: "x".repeat(bytes) } }))
        yield* untilTrue(() => client.closed)
        assert.match(received(), /^HTTP\/1.1 431 /)
      })
  )

  it.effect("the HTTP port presents the cluster key that the TLS server name selects, or else the oldest key", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const presented = (servername: string) =>
        Effect.map(encrypted(port, { servername }), (client) => pinOf(client.getPeerX509Certificate()!))
      assert.strictEqual(yield* presented(""), older.pin)
      assert.strictEqual(yield* presented(current.pin.slice(0, 32)), current.pin)
      assert.strictEqual(yield* presented(older.pin.slice(0, 32)), older.pin)
      assert.strictEqual(yield* presented("f".repeat(32)), older.pin)
      assert.strictEqual(yield* presented("holdfast"), older.pin)
    }))

  it.effect("the HTTP port does not resume TLS sessions", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const first = yield* encrypted(port)
      const sessions: Array<Buffer> = []
      first.on("session", (session) => sessions.push(session))
      const received = receivedBy(first)
      first.write(request)
      yield* untilTrue(() => received().includes("200 OK"))
      const [session] = sessions
      const second = yield* encrypted(port, session === undefined ? {} : { session })
      assert.isFalse(second.isSessionReused())
    }))

  it.effect("the HTTP port serves a burst of 120 TLS connections", () =>
    Effect.gen(function*() {
      const clients = yield* Effect.replicateEffect(encrypted(yield* HttpTestServer.port), 120, { concurrency: 120 })
      const responses = clients.map(receivedBy)
      for (const client of clients) client.write(request)
      yield* untilTrue(() => responses.every((received) => received() !== ""))
      for (const received of responses) assert.include(received(), "200 OK")
    }))

  it.effect("the HTTP port keeps serving during 100 stalled TLS handshakes and one invalid handshake", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      for (let count = 0; count < 100; count += 1) (yield* open(port)).write(Uint8Array.of(0x16, 3, 1))
      const invalid = yield* open(port)
      invalid.write(Uint8Array.from({ length: 500 }, (_, at) => at === 0 ? 0x16 : (at * 7919) % 251))
      yield* untilTrue(() => invalid.closed || invalid.readableEnded || invalid.resume().destroyed)
      yield* encrypted(port)
      assert.strictEqual((yield* send(port, { target: "/healthz" })).status, 200)
    }))
})

const own = newKey(["locks.example.com"])
const certificate = Result.getOrThrow(parse(own.certificate, own.privateKey))
const withCertificate = Layer.provide(HttpTestServer.layer(), Layer.succeed(OwnCertificate, () => certificate))

layer(Layer.provide(withCertificate, keys), live)("The HTTP port of a node with a key and a certificate", (it) => {
  it.effect("the HTTP port presents its own certificate unless the TLS server name selects a cluster key", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const presented = (servername: string) =>
        Effect.map(encrypted(port, { servername }), (client) => pinOf(client.getPeerX509Certificate()!))
      for (const name of ["", "locks.example.com", "f".repeat(32)]) assert.strictEqual(yield* presented(name), own.pin)
      assert.strictEqual(yield* presented(older.pin.slice(0, 32)), older.pin)
    }))

  it.effect("the HTTP port accepts only origins that match a name or IP address in its certificate", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const statusFor = Effect.fnUntraced(function*(origin: string, host: string) {
        const client = yield* encrypted(port)
        const received = receivedBy(client)
        client.write(encode(post("/v1/sessions", { ttlMs: 5000 }, { host, origin })))
        yield* untilTrue(() => received().length > 0)
        return Number(received().slice("HTTP/1.1 ".length).slice(0, 3))
      })
      const name = `locks.example.com:${port}`
      assert.strictEqual(yield* statusFor(`https://${name}`, name), 201)
      assert.strictEqual(yield* statusFor(`https://10.0.0.1:${port}`, `10.0.0.1:${port}`), 201)
      assert.strictEqual(yield* statusFor(`http://${name}`, name), 403)
      assert.strictEqual(yield* statusFor("https://locks.example.com:1", name), 403)
      assert.strictEqual(yield* statusFor(`https://evil.example:${port}`, `evil.example:${port}`), 403)
    }))
})

/** Connects two TLS 1.2 clients. Returns each client's protocol or error code, and the node's log. */
const withTls12 = Effect.fnUntraced(function*(minVersion: "1.2" | "1.3") {
  const logs = makeLogs()
  const presented = Result.getOrThrow(parse(own.certificate, own.privateKey, minVersion))
  const node = Layer.provide(HttpTestServer.layer(), [Layer.succeed(OwnCertificate, () => presented), keys])
  const connected = Effect.flatMap(HttpTestServer.port, (port) =>
    Effect.callback<string | null>((resume) => {
      const tls = connect({ port, host: "127.0.0.1", rejectUnauthorized: false, maxVersion: "TLSv1.2" })
      tls.once("secureConnect", () => {
        resume(Effect.succeed(tls.getProtocol()))
        tls.destroy()
      })
      tls.once("error", ({ code }: NodeJS.ErrnoException) => resume(Effect.succeed(code ?? "")))
    }))
  const protocols = yield* logs.keep(Effect.provide(Effect.all([connected, connected]), node))
  return { protocols, logged: logs.lines.map(({ annotations, message }) => [message, annotations]) }
})

describe("An HTTP client limited to TLS 1.2", () => {
  it.live("a TLS 1.2 client is served only with tlsMinVersion 1.2, and rejections are logged once", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* withTls12("1.2"), { protocols: ["TLSv1.2", "TLSv1.2"], logged: [] })
      const refused = "ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION"
      const message = "Rejected an HTTP client that does not support TLS 1.3"
      assert.deepStrictEqual(yield* withTls12("1.3"), {
        protocols: [refused, refused],
        logged: [[message, { from: "127.0.0.1", "allowed by": "tlsMinVersion 1.2" }]]
      })
    }))
})

layer(withCertificate, live)("The HTTP port of a node that has a certificate and no key", (it) => {
  it.effect("an HTTP port with only a certificate serves both TLS and plaintext", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      assert.strictEqual(pinOf((yield* encrypted(port)).getPeerX509Certificate()!), own.pin)
      assert.strictEqual((yield* send(port, { target: "/healthz" })).status, 200)
    }))
})

layer(Layer.provide(RpcTestServer.layer({ handshakeMillisMax: 500 }), keys), live)(
  "The RPC port of a node with a key",
  (it) => {
    it.effect("the RPC port serves both TLS and plaintext", () =>
      Effect.gen(function*() {
        const port = yield* RpcTestServer.port
        for (const client of [yield* open(port), yield* encrypted(port)]) {
          const received = receivedBy(client)
          client.write(preamble)
          yield* untilTrue(() => received().length > 0)
          assert.strictEqual(received(), nodePreamble)
        }
      }))

    it.effect("the RPC port closes a connection that sends nothing, or only the first byte of TLS", () =>
      Effect.gen(function*() {
        const port = yield* RpcTestServer.port
        const idle = [yield* open(port), yield* open(port)]
        idle[1]?.write(Uint8Array.of(0x16))
        for (const socket of idle) socket.resume()
        yield* untilTrue(() => idle.every(({ destroyed }) => destroyed))
        assert.deepStrictEqual(idle.map(({ bytesRead }) => bytesRead), [0, 0])
      }))
  }
)

describe("Shutdown of a node with a cluster key", () => {
  it.live("a stopping node does not wait for connections that have sent nothing", () =>
    Effect.gen(function*() {
      const stop = Effect.scoped(Effect.gen(function*() {
        const services = yield* Layer.build(Layer.provide(HttpTestServer.layer({ drainMillisMax: 60_000 }), keys))
        const port = yield* Effect.provide(HttpTestServer.port, services)
        const silent = yield* Effect.provideService(open(port), Scope.Scope, yield* Scope.make())
        return silent
      }))
      const [took, silent] = yield* Effect.timed(stop)
      assert.isBelow(Duration.toMillis(took), 60_000)
      yield* untilTrue(() => silent.resume().destroyed)
    }))
})
