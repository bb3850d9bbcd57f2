/** With a PKI in place of the cluster key the HTTP port asks operators for a certificate, and no browser. */
import { assert, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { type AddressInfo, createServer, type Server, type Socket } from "node:net"
import { connect } from "node:tls"
import { dialProven } from "../../src/client/transport/Proving.ts"
import * as Entrance from "../../src/net/Entrance.ts"
import { IdleConnections } from "../../src/net/Places.ts"
import { provenBy } from "../../src/net/Proven.ts"
import { authorityFiles } from "../../src/node/keys/Authority.ts"
import { a, authority, e, files, intermediate, type Pair, web } from "../node/keys/Pki.ts"

const ownOf = ({ certificate, privateKey }: Pair) => ({ cert: certificate, key: privateKey })

const listening = Effect.acquireRelease(
  Effect.callback<Server>((resume) => {
    const server = createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
  }),
  (server) => Effect.sync(() => server.close())
)

/** How the HTTP port of a node judges clients, if this authority has signed those of its cluster. */
const entrance = Effect.fnUntraced(function*(signer: string) {
  const server = yield* listening
  const keys = Result.getOrThrow(authorityFiles(files).parse(signer, a.certificate, a.privateKey))
  const enter = Entrance.make({ keys: Effect.succeed(keys), asksForKey: false })
  const isOperator = (dial: (port: number) => Effect.Effect<unknown, Error>) =>
    Effect.gen(function*() {
      const came = Effect.callback<Socket>((resume) =>
        void server.once("connection", (net) => resume(Effect.succeed(net)))
      )
      yield* Effect.forkScoped(Effect.ignore(dial((server.address() as AddressInfo).port)))
      const entered = yield* Effect.flatMap(came, (net) => enter(net, new IdleConnections()))
      assert.isNotNull(entered)
      yield* Effect.addFinalizer(() => Effect.sync(() => entered!.destroy()))
      return provenBy(entered!).isOperator
    })
  return { isOperator }
})

const command = (host: string, own: Pair) => (port: number) =>
  dialProven({ host, port, addresses: ["127.0.0.1"] }, [{ pin: null, key: null, own: ownOf(own), ca: authority }])

it.live("The HTTP port asks operators for a certificate, and no browser that has one", () =>
  Effect.gen(function*() {
    const { isOperator } = yield* entrance(authority)
    const browser = (port: number) =>
      Effect.sync(() =>
        connect({ port, host: "127.0.0.1", ca: authority, ALPNProtocols: ["h2", "http/1.1"], ...ownOf(web) })
      )
    assert.deepStrictEqual([yield* isOperator(browser), yield* isOperator(command("localhost", web))], [false, true])
  }))

it.live("It knows operators by an intermediate authority alone, at a name and at an address", () =>
  Effect.gen(function*() {
    const { isOperator } = yield* entrance(intermediate)
    assert.isTrue(yield* isOperator(command("localhost", e)))
    assert.isTrue(yield* isOperator(command("127.0.0.1", e)))
  }))
