/** An unauthenticated client can use little memory, and cannot keep connection slots from others. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Unauthenticated } from "../../../src/api/Problems.ts"
import { framed, preamble, streamPreamble } from "../../../src/api/rpc/Wire.ts"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import * as HttpTestServer from "../../ports/http/HttpTestServer.ts"
import { open, send } from "../../ports/http/RawHttp.ts"
import { open as openRpc, openAsClient } from "../../ports/rpc/RawRpc.ts"
import * as RpcTestServer from "../../ports/rpc/RpcTestServer.ts"
import { untilResult, untilTrue } from "../../support/Until.ts"
import { change } from "./Accounts.ts"

const closed = Layer.provideMerge(Layer.effectDiscard(Effect.orDie(change({ _tag: "Close" }))), MemoryNode.layer)

const heads = (length: string) =>
  `POST /v1/locks/a/acquire HTTP/1.1\r\nhost: x\r\ncontent-type: application/json\r\n${length}\r\n\r\n`

describe("An unauthenticated client", () => {
  it.live("an unauthenticated client is rejected over HTTP before it has sent a large body", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      for (const length of ["content-length: 900000", "transfer-encoding: chunked"]) {
        const anonymousClient = yield* open(port)
        let heard = ""
        anonymousClient.on("data", (bytes) => heard += String(bytes))
        anonymousClient.write(heads(length))
        yield* untilTrue(() => heard !== "")
        assert.match(heard, /^HTTP\/1\.1 401 /)
      }
    }).pipe(Effect.provide(HttpTestServer.layer({ guard: Guard.layer, node: closed }))))

  it.live("an unauthenticated client cannot send large messages over client RPC", () =>
    Effect.gen(function*() {
      const port = yield* RpcTestServer.port
      const length = framed(new Uint8Array(100_000)).subarray(0, 5)
      for (
        const bytes of [[...streamPreamble(2), ...length], [...preamble, ...new Uint8Array(20_000).fill(1, 0, 1)]]
      ) {
        const anonymousClient = yield* openRpc(port)
        anonymousClient.socket.write(Uint8Array.from(bytes))
        yield* untilTrue(anonymousClient.isEnded)
        assert.isFalse(anonymousClient.received().includes("node2"))
      }
    }).pipe(Effect.scoped, served({})))

  it.live("an unauthenticated client is evicted at the connection limit", () =>
    Effect.gen(function*() {
      const port = yield* RpcTestServer.port
      const anonymousClients = yield* Effect.replicateEffect(openAsClient(port), 10)
      yield* untilTrue(() => anonymousClients.every(({ received }) => received().length > 0))
      yield* Effect.sleep("100 millis")
      const late = yield* openAsClient(port)
      late.ask("members")
      yield* untilTrue(() => late.received().includes("node2"))
      assert.isTrue(anonymousClients.some(({ isEnded }) => isEnded()))
    }).pipe(Effect.scoped, served({ connectionsMax: 10 })))

  it.live("an unauthenticated client cannot keep a slot by not reading its responses", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const anonymousClients = yield* Effect.replicateEffect(open(port), 10)
      for (const anonymousClient of anonymousClients) {
        anonymousClient.pause().write("GET /learn HTTP/1.1\r\nhost: x\r\n\r\n".repeat(100))
      }
      yield* Effect.sleep("200 millis")
      const answer = yield* untilResult(send(port, { target: "/healthz" }), ({ status }) => status === 200)
      assert.strictEqual(answer.status, 200)
    }).pipe(Effect.scoped, Effect.provide(HttpTestServer.layer({ connectionsMax: 10 }))))

  it.live("an unauthenticated client cannot keep a slot by sending nothing", () =>
    Effect.gen(function*() {
      const [http, rpc] = [yield* HttpTestServer.port, yield* RpcTestServer.port]
      const anonymousClients = yield* Effect.forEach([http, rpc], (port) => Effect.replicateEffect(open(port), 10))
      for (const anonymousClient of anonymousClients.flat()) anonymousClient.resume()
      yield* Effect.sleep("1100 millis")
      yield* Effect.forEach([http, rpc], open)
      yield* untilTrue(() => anonymousClients.flat().every(({ closed }) => closed))
      assert.strictEqual((yield* send(http, { target: "/healthz" })).status, 200)
    }).pipe(
      Effect.scoped,
      Effect.provide([HttpTestServer.layer({ connectionsMax: 10 }), RpcTestServer.layer({ connectionsMax: 10 })]),
      Effect.provideService(ClusterKeys, Effect.succeed([newKey([])]))
    ))
})

const served = (options: RpcTestServer.Options) =>
  Effect.provide(RpcTestServer.layer({ ...options, refuses: new Unauthenticated({ detail: "no key" }) }))
