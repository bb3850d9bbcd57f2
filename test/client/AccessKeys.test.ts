/**
 * Clients with an access key, on real ports: they use TLS, and send the key only to a verified node of their cluster.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { createServer } from "node:net"
import * as AccessKeyFormat from "../../src/access/AccessKeyFormat.ts"
import { Forbidden } from "../../src/api/Problems.ts"
import { preamble } from "../../src/api/rpc/Wire.ts"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { AdminClient } from "../../src/client/AdminClient.ts"
import { CredentialsError } from "../../src/client/ClientErrors.ts"
import { LockClient } from "../../src/client/LockClient.ts"
import { describeHttpError } from "../../src/client/transport/ConnectionErrorHints.ts"
import {
  type Credentials,
  credentialsFromKey,
  CurrentCredentials,
  type KeySource
} from "../../src/client/transport/Credentials.ts"
import { makeApiClient } from "../../src/client/transport/HttpOperations.ts"
import type { ClusterKey } from "../../src/net/ClusterKeyFile.ts"
import { ClusterKeys } from "../../src/transport/keys/ClusterKeys.ts"
import * as HttpTestServer from "../ports/http/HttpTestServer.ts"
import * as RpcTestServer from "../ports/rpc/RpcTestServer.ts"
import { listen } from "../support/Listener.ts"

const [present, older, foreign] = [newKey([]), newKey([]), newKey([])]
const keys = Layer.succeed(ClusterKeys, Effect.succeed([present, older]))
const live = { excludeTestServices: true }
const keyFor = ({ pin }: ClusterKey) => AccessKeyFormat.format(AccessKeyFormat.make(new Uint8Array(16).fill(7), pin))

const get = (node: string, key: KeySource) =>
  Effect.provide(
    Effect.flatMap(LockClient, (client) => client.get("a")),
    Layer.fresh(LockClient.layerRpc({ nodes: [node], key }))
  )

/** The error of an operator's command when it cannot verify the node. */
const connectionError = Effect.fnUntraced(function*(port: number, key: ClusterKey) {
  const credentials = Effect.mapError(
    Effect.fromResult(credentialsFromKey(keyFor(key))),
    (why) => new CredentialsError(why)
  )
  const asked = Layer.build(AdminClient.layer([{ host: "127.0.0.1", port }]))
  const { message } = yield* Effect.flip(
    Effect.provideService(asked, CurrentCredentials, Effect.map(credentials, (one) => [one]))
  )
  return message.replace(String(port), "…")
})

/** Imitates a node without a cluster key, and records everything that it receives. */
const listening = Effect.gen(function*() {
  let received = ""
  const { port } = yield* listen(createServer((socket) => {
    socket.write(preamble)
    socket.on("data", (bytes) => (received += bytes.toString("latin1")))
  }))
  return { port, received: () => received }
})

layer(Layer.provide(RpcTestServer.layer(), keys), live)("A client with a key", (it) => {
  it.effect("a client connects to a node whose current or previous cluster key the access key pins", () =>
    Effect.gen(function*() {
      const node = `127.0.0.1:${yield* RpcTestServer.port}`
      for (const key of [present, older]) assert.strictEqual((yield* get(node, keyFor(key))).name, "a")
    }))

  it.effect("a client calls its `key` function for each connection", () =>
    Effect.gen(function*() {
      const node = `127.0.0.1:${yield* RpcTestServer.port}`
      const asked: Array<string> = []
      const key = () => Promise.resolve(asked[asked.push(keyFor(present)) - 1]!)
      yield* get(node, key)
      yield* get(node, key)
      assert.isAtLeast(asked.length, 2)
    }))

  it.effect("tryAcquire fails with Forbidden, without retrying, if the access key lacks the permission", () =>
    Effect.gen(function*() {
      const nodes = [`127.0.0.1:${yield* RpcTestServer.port}`]
      const acquired = Effect.flatMap(LockClient, (client) => client.tryAcquire("forbidden")).pipe(
        Effect.provide(Layer.fresh(LockClient.layerRpc({ nodes, key: keyFor(present) }))),
        Effect.scoped
      )
      assert.instanceOf(yield* Effect.flip(acquired), Forbidden)
    }))

  it.effect("the connection error says that the node belongs to another cluster if the pin differs", () =>
    Effect.gen(function*() {
      const pins = `the key expects ${foreign.pin.slice(0, 4)}…, but it presented ${older.pin.slice(0, 4)}…`
      assert.strictEqual(
        yield* connectionError(yield* RpcTestServer.port, foreign),
        `no node is reachable at 127.0.0.1:… (does not belong to this key's cluster: ${pins})`
      )
    }))
})

describe("A client with a key", () => {
  it.live("a client never sends its access key to a node that does not use TLS", () =>
    Effect.gen(function*() {
      const { received, port } = yield* listening
      assert.strictEqual(
        yield* connectionError(port, present),
        "no node is reachable at 127.0.0.1:… (does not use TLS, so the key was not sent: " +
          "start it with --cluster-key-file)"
      )
      assert.isFalse(received().includes("hfk_") || received().includes("hold-"))
    }))

  const invalidKeys: ReadonlyArray<readonly [key: string, nodes: ReadonlyArray<string>, detail: string]> = [
    ["hfk_short", ["127.0.0.1:1"], "`key` is not an access key: expected hfk_ followed by 48 characters."],
    [
      keyFor(present),
      ["http://127.0.0.1:1"],
      "An access key requires TLS: use https:// URLs in `nodes`. For a cluster without a key, omit `key` and unset " +
      "HOLDFAST_KEY and HOLDFAST_KEY_FILE."
    ]
  ]

  it.live.each(invalidKeys)(
    "creating a client fails immediately for the key %s with the nodes %j",
    ([key, nodes, detail]) =>
      Effect.gen(function*() {
        const rejected = yield* Effect.flip(Layer.build(LockClient.layerRpc({ key, nodes })))
        assert.deepInclude(rejected, { field: "key", detail })
      })
  )
})

layer(Layer.provide(HttpTestServer.layer(), keys), live)("A client with a key, over HTTP", (it) => {
  it.effect("an HTTP client tries each of its cluster keys, and explains the error if none matches", () =>
    Effect.gen(function*() {
      const baseUrl = `https://127.0.0.1:${yield* HttpTestServer.port}`
      const credentialsOf = ({ certificate, pin, privateKey }: ClusterKey): Credentials => ({
        pin,
        key: null,
        own: { key: privateKey, cert: certificate }
      })
      const status = (...shown: ReadonlyArray<ClusterKey>) =>
        Effect.flatMap(makeApiClient(baseUrl), (client) => client.cluster.status()).pipe(
          Effect.provideService(CurrentCredentials, Effect.succeed(shown.map(credentialsOf)))
        )
      assert.strictEqual((yield* status(foreign, older)).nodeId, "node1")
      assert.include(describeHttpError(yield* Effect.flip(status(foreign))), "does not belong to this key's cluster")
    }))

  it.effect("a client connects to a node whose current or previous cluster key the access key pins", () =>
    Effect.gen(function*() {
      const node = `https://127.0.0.1:${yield* HttpTestServer.port}`
      for (const key of [present, older]) assert.strictEqual((yield* get(node, keyFor(key))).name, "a")
    }))
})
