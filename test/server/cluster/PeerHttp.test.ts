/** A node sends HTTP requests only to peers that authenticate as members. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Result } from "effect"
import { HttpClientRequest } from "effect/http"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import type { ClusterKey } from "../../../src/net/ClusterKeyFile.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { PeerHttp } from "../../../src/server/cluster/PeerHttp.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { authorityFiles } from "../../../src/transport/keys/PkiPeerAuthentication.ts"
import * as HttpTestServer from "../../ports/http/HttpTestServer.ts"
import { a, authority, b, type Pair, web } from "../../transport/keys/Pki.ts"

const files = { caFile: "", certFile: "", keyFile: "", peerNames: ["*.nodes.test"], operatorNames: [] }

const nodeWith = ({ certificate, privateKey }: Pair): ReadonlyArray<ClusterKey> =>
  Result.getOrThrow(authorityFiles(files).parse(authority, certificate, privateKey))

/** What the sender knows about its cluster, and about the receiver's connection to the Raft port. */
const closed = { requiresAuthentication: true, isLinked: true, hasKey: true }

const nodeOf = ({ requiresAuthentication, ...peer }: typeof closed, http: string) =>
  Layer.succeed(RaftNode, {
    access: () => ({ requiresAuthentication }),
    status: Effect.succeed({ members: [{ nodeId: "peer", http }] }),
    keyHolders: () => [{ nodeId: "peer", ...peer }]
  } as never)

/** The response status, or null if the request fails. */
const statusOf = Effect.fnUntraced(
  function*(senderKeys: ReadonlyArray<ClusterKey>, receiverKeys: ReadonlyArray<ClusterKey>, known = closed) {
    const keysAre = (keys: ReadonlyArray<ClusterKey>) =>
      Layer.succeed(ClusterKeys, keys.length === 0 ? null : Effect.succeed(keys))
    const port = yield* Effect.provide(
      HttpTestServer.port,
      yield* Layer.build(Layer.provide(HttpTestServer.layer(), keysAre(receiverKeys)))
    )
    const response = Effect.flatMap(
      PeerHttp,
      ({ send }) => send(`127.0.0.1:${port}`, HttpClientRequest.get("/healthz"))
    )
    return yield* response.pipe(
      Effect.match({ onFailure: () => null, onSuccess: ({ status }) => status }),
      Effect.provide(Layer.provide(PeerHttp.layer, [nodeOf(known, `127.0.0.1:${port}`), keysAre(senderKeys)]))
    )
  },
  Effect.scoped
)

describe("With authentication enabled, a node", () => {
  it.live("with authentication enabled, a node sends requests only to peers that share a cluster key", () =>
    Effect.gen(function*() {
      const [present, older, foreign] = [newKey([]), newKey([]), newKey([])]
      assert.strictEqual(yield* statusOf([present, older], [older]), 200)
      assert.isNull(yield* statusOf([present, older], [foreign]))
    }))

  it.live("a node sends requests only to peers with a node certificate, not any from the same CA", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* statusOf(nodeWith(a), nodeWith(b)), 200)
      assert.isNull(yield* statusOf(nodeWith(a), nodeWith(web)))
    }))
})

describe("While authentication is optional", () => {
  it.live("a node with a key uses plaintext only for a peer that is known to have no key, not because TLS failed", () =>
    Effect.gen(function*() {
      const statusWith = (isLinked: boolean, hasKey: boolean) =>
        statusOf([newKey([])], [], { requiresAuthentication: false, isLinked, hasKey })
      assert.strictEqual(yield* statusWith(true, false), 200)
      assert.isNull(yield* statusWith(true, true))
      assert.isNull(yield* statusWith(false, false))
    }))
})
