/**
 * With a private PKI, the HTTP port requests a client certificate from operators but not from browsers.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import type { Socket } from "node:net"
import { connect } from "node:tls"
import { dialVerified } from "../../src/client/transport/TlsDial.ts"
import { IdleConnections } from "../../src/net/ConnectionLimiter.ts"
import * as TlsDetection from "../../src/net/TlsDetection.ts"
import { identityOf } from "../../src/net/TlsIdentity.ts"
import { authorityFiles } from "../../src/transport/keys/PkiPeerAuthentication.ts"
import { listenPaused } from "../support/Listener.ts"
import { a, authority, e, files, intermediate, type Pair, web } from "../transport/keys/Pki.ts"

const ownOf = ({ certificate, privateKey }: Pair) => ({ cert: certificate, key: privateKey })

/** Sets up the TLS detection of an HTTP port in a cluster that trusts the CA `signer`. */
const httpPort = Effect.fnUntraced(function*(signer: string) {
  const { port, server } = yield* listenPaused()
  const keys = Result.getOrThrow(authorityFiles(files).parse(signer, a.certificate, a.privateKey))
  const negotiate = TlsDetection.make({ keys: Effect.succeed(keys), alwaysRequestsCertificate: false })
  const isOperator = (dial: (port: number) => Effect.Effect<unknown, Error>) =>
    Effect.gen(function*() {
      const accepted = Effect.callback<Socket>((resume) =>
        void server.once("connection", (net) => resume(Effect.succeed(net)))
      )
      yield* Effect.forkScoped(Effect.ignore(dial(port)))
      const socket = yield* Effect.flatMap(accepted, (net) => negotiate(net, new IdleConnections()))
      assert.isNotNull(socket)
      yield* Effect.addFinalizer(() => Effect.sync(() => socket!.destroy()))
      return identityOf(socket!).isOperator
    })
  return { isOperator }
})

const command = (host: string, own: Pair) => (port: number) =>
  dialVerified({ host, port, addresses: ["127.0.0.1"] }, [{ pin: null, key: null, own: ownOf(own), ca: authority }])

it.live("the HTTP port requests a certificate from an operator, but not from a browser that has one", () =>
  Effect.gen(function*() {
    const { isOperator } = yield* httpPort(authority)
    const browser = (port: number) =>
      Effect.sync(() =>
        connect({ port, host: "127.0.0.1", ca: authority, ALPNProtocols: ["h2", "http/1.1"], ...ownOf(web) })
      )
    assert.deepStrictEqual([yield* isOperator(browser), yield* isOperator(command("localhost", web))], [false, true])
  }))

it.live("the HTTP port verifies operators against an intermediate CA, whether dialed by name or by IP address", () =>
  Effect.gen(function*() {
    const { isOperator } = yield* httpPort(intermediate)
    assert.isTrue(yield* isOperator(command("localhost", e)))
    assert.isTrue(yield* isOperator(command("127.0.0.1", e)))
  }))
