/**
 * Host names during connection setup: a slow DNS lookup does not count against the node, and the certificate must be
 * valid for the name that the user specified.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Option, Stream } from "effect"
import { TestClock } from "effect/testing"
import { createServer } from "node:tls"
import { statusOf } from "../../src/client/AdminClient.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import { type Credentials, CurrentCredentials } from "../../src/client/transport/Credentials.ts"
import * as HttpTransport from "../../src/client/transport/HttpTransport.ts"
import { parseNode } from "../../src/client/transport/NodeUrl.ts"
import * as RpcTransport from "../../src/client/transport/RpcTransport.ts"
import { CurrentHostNames, HostNames, type Resolve } from "../../src/net/HostNames.ts"
import { listen, listenPaused } from "../support/Listener.ts"
import { untilTrue } from "../support/Until.ts"
import { a, authority, b, type Pair } from "../transport/keys/Pki.ts"

/** A server that accepts connections and never responds. */
const silent = listenPaused()

const transports: Readonly<Record<string, (port: number) => Effect.Effect<string>>> = {
  "the connection of an operator": (port) =>
    Effect.map(Effect.orDie(Effect.flip(statusOf({ host: "localhost", port }))), ({ why }) => why),
  "an HTTP watch": (port) =>
    Effect.flatMap(ClientTransport, ({ watch }) => Effect.flip(Stream.runDrain(watch("")))).pipe(
      Effect.map(({ message }) => message),
      Effect.orDie,
      Effect.provide(HttpTransport.layer([Option.getOrThrow(parseNode(`http://localhost:${port}`))]))
    )
}

describe.each(Object.entries(transports))("Name resolution for %s", (_, connectionErrorAt) => {
  it.effect("the 3-second connection timeout starts only after the node's host name is resolved", () =>
    Effect.gen(function*() {
      const { acceptedConnections, port } = yield* silent
      const lookups: Array<Parameters<Resolve>[1]> = []
      const names = new HostNames((_, callback) => lookups.push(callback))
      const trying = yield* connectionErrorAt(port).pipe(
        Effect.provideService(CurrentHostNames, names),
        Effect.forkChild({ startImmediately: true })
      )
      yield* untilTrue(() => lookups.length > 0)
      yield* TestClock.adjust("14 seconds")
      assert.isUndefined(trying.pollUnsafe())
      yield* untilTrue(() => {
        // The client may resolve the name again when it connects.
        while (lookups.length > 0) lookups.shift()!(null, ["127.0.0.1"])
        return acceptedConnections() > 0
      })
      yield* TestClock.adjust("2900 millis")
      assert.isUndefined(trying.pollUnsafe())
      yield* TestClock.adjust("100 millis")
      assert.include(yield* Fiber.join(trying), "no response within 3 s")
    }))
})

/** A server with this certificate that closes the connection on the first bytes. */
const serveTls = ({ certificate: cert, privateKey: key }: Pair) =>
  listen(createServer({ cert, key }, (tls) => tls.on("error", () => {}).on("data", () => tls.destroy())))

it.live("a node's certificate is validated against the host name, even if the name has several addresses", () =>
  Effect.gen(function*() {
    const credentials: Credentials = { pin: null, key: null, own: null, ca: authority }
    const connectionErrorFor = Effect.fnUntraced(function*(host: string, certificatePair: Pair) {
      const { port } = yield* serveTls(certificatePair)
      return yield* Effect.gen(function*() {
        const { connect, nodesNow } = yield* ClientTransport
        const [address = ""] = yield* nodesNow!
        assert.strictEqual(address, `127.0.0.1:${port}`)
        return (yield* Effect.flip(connect(address, () => {}))).why
      }).pipe(
        Effect.scoped,
        Effect.provide(RpcTransport.layer([{ host, port }])),
        Effect.provideService(CurrentCredentials, Effect.succeed([credentials])),
        Effect.provideService(
          CurrentHostNames,
          new HostNames((_, callback) => callback(null, ["127.0.0.1", "127.0.0.2"]))
        )
      )
    })
    assert.strictEqual(yield* connectionErrorFor("b.nodes.test", b), "ended the connection")
    // Released clients validate the address, and a certificate may contain nothing else.
    assert.strictEqual(yield* connectionErrorFor("c.nodes.test", a), "ended the connection")
    assert.strictEqual(
      yield* connectionErrorFor("c.nodes.test", b),
      "presented a certificate that is not valid for c.nodes.test; it names DNS:b.nodes.test"
    )
  }))
