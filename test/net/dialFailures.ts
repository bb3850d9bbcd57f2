/**
 * A program that makes each kind of dial fail at each stage, and prints the results as JSON. A socket error without a
 * listener crashes it. It needs a low limit on open files.
 */
import { Effect, Option, type Scope } from "effect"
import { closeSync, openSync } from "node:fs"
import { createServer, type Socket } from "node:net"
import { devNull } from "node:os"
import { TLSSocket } from "node:tls"
import { statusOf } from "../../src/client/AdminClient.ts"
import { CurrentCredentials } from "../../src/client/transport/Credentials.ts"
import { makeApiClient } from "../../src/client/transport/HttpOperations.ts"
import { parseNode } from "../../src/client/transport/NodeUrl.ts"
import { dialWebSocket } from "../../src/client/transport/streaming/WebSocketDial.ts"
import * as StreamProtocolClient from "../../src/client/transport/StreamProtocolClient.ts"
import { CurrentHostNames, HostNames } from "../../src/net/HostNames.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import { tcpMedium } from "../../src/transport/TransportTcp.ts"
import { listen } from "../support/Listener.ts"
import { a, authority } from "../transport/keys/Pki.ts"

/** A name in the certificate `a`. */
const host = "localhost"
const ip = "127.0.0.1"

type Dial = (port: number) => Effect.Effect<unknown, string | { readonly _tag: string }, Scope.Scope>

const nodeAt = (scheme: string, port: number) => Option.getOrThrow(parseNode(`${scheme}://${host}:${port}`))

const command: Dial = (port) => statusOf({ host, port })
const rpc: Dial = (port) => Effect.flatMap(StreamProtocolClient.open({ host, port }, () => {}), ({ ready }) => ready)
const stream = (scheme: string): Dial => (port) => dialWebSocket(nodeAt(scheme, port))
const request = (scheme: string): Dial =>
  Effect.fnUntraced(function*(port) {
    const { headers, url } = nodeAt(scheme, port)
    const client = yield* makeApiClient(url, headers, undefined, { ip, scope: yield* Effect.scope })
    yield* client.cluster.status()
  })
const peer: Dial = Effect.fnUntraced(function*(port) {
  const wire = yield* yield* tcpMedium({ host, port: 0 }).dial(NodeId.make("b"), { host, port })
  wire.write(new Uint8Array(16))
  return yield* Effect.forever(wire.pull)
})

const credentials = Effect.succeed([{ pin: null, key: null, own: null, ca: authority }])
const verified = (dial: Dial): Dial => (port) => Effect.provideService(dial(port), CurrentCredentials, credentials)

const dials: Readonly<Record<string, Dial>> = {
  peer,
  command,
  rpc,
  ws: stream("http"),
  wss: stream("https"),
  http: request("http"),
  https: request("https"),
  "verified command": verified(command),
  "verified rpc": verified(rpc),
  "verified wss": verified(stream("https")),
  "verified https": verified(request("https"))
}

const serve = (accept?: (socket: Socket) => void) =>
  Effect.suspend(() => Effect.map(listen(createServer(accept)), ({ port }) => port))

const openFile = Effect.acquireRelease(
  Effect.try(() => openSync(devNull, "r")),
  (fd) => Effect.sync(() => closeSync(fd))
)

/** Each stage returns the port to dial. */
const stages: Readonly<Record<string, Effect.Effect<number, never, Scope.Scope>>> = {
  "reset on accept": serve((socket) => socket.resetAndDestroy()),
  "closed on accept": serve((socket) => socket.resume().end()),
  "reset after the first bytes": serve((socket) => socket.once("data", () => socket.resetAndDestroy())),
  "closed after the TLS handshake": serve((socket) => {
    const tls = new TLSSocket(socket, { isServer: true, cert: a.certificate, key: a.privateKey })
    for (const event of ["secure", "error"]) tls.on(event, () => tls.destroy())
  }),
  refused: Effect.scoped(serve()),
  // The `connect` call itself fails, as it does without a route.
  "no descriptor": Effect.tap(serve((socket) => socket.destroy()), Effect.ignore(Effect.forever(openFile)))
}

const results: Record<string, string> = {}

const program = Effect.gen(function*() {
  for (const addresses of [[ip], [ip, ip]]) {
    const names = new HostNames((_, done) => done(null, addresses))
    for (const [stage, start] of Object.entries(stages)) {
      for (const [kind, dial] of Object.entries(dials)) {
        results[`${kind}, ${stage}, ${addresses.length}`] = yield* Effect.flatMap(start, dial).pipe(
          Effect.match({ onSuccess: () => "connected", onFailure: (error) => JSON.stringify(error) }),
          Effect.scoped,
          Effect.provideService(CurrentHostNames, names)
        )
      }
    }
  }
})

await Effect.runPromise(program)
console.log(JSON.stringify(results))
