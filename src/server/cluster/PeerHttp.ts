/**
 * An HTTP client for requests to other nodes. With a cluster key, it uses mutual TLS, so the requests succeed when
 * authentication is required and an outsider cannot impersonate a node.
 */
import { Context, Data, Effect, Layer } from "effect"
import type { HttpClient, HttpClientError, HttpClientRequest, HttpClientResponse } from "effect/http"
import * as Request from "effect/http/HttpClientRequest"
import type { ClusterKey } from "../../net/ClusterKeyFile.ts"
import * as ServerVerifyingHttpClient from "../../net/ServerVerifyingHttpClient.ts"
import { dialNode } from "../../net/Tls.ts"
import { serverNameOf } from "../../net/TlsClientHelloHints.ts"
import { authenticates } from "../../net/TlsIdentity.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { ClusterKeys } from "../../transport/keys/ClusterKeys.ts"

class WrongClusterKey extends Data.TaggedError("WrongClusterKey")<{ readonly message: string }> {}

type Response = Effect.Effect<HttpClientResponse.HttpClientResponse, HttpClientError.HttpClientError>

export class PeerHttp extends Context.Service<PeerHttp, {
  /** Sends a request to the node at `host:port`. The request's URL must be only a path. */
  readonly send: (http: string, request: HttpClientRequest.HttpClientRequest) => Response
}>()("server/PeerHttp") {
  static readonly layer = Layer.effect(PeerHttp, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const keys = (yield* ClusterKeys) ?? Effect.succeed([])
  const node = yield* RaftNode
  const scope = yield* Effect.scope
  const plain = yield* ServerVerifyingHttpClient.make({ scope })
  const tlsClients = new WeakMap<ClusterKey, HttpClient.HttpClient>()

  const clientOf = Effect.fnUntraced(function*(key: ClusterKey) {
    const client = tlsClients.get(key) ?? (yield* ServerVerifyingHttpClient.make({ scope, dial: dialerWith(key) }))
    tlsClients.set(key, client)
    return client
  })

  /** A failed TLS connection does not show that a peer has no key; only its handshake on the Raft port does. */
  const isKnownKeyless = (http: string) =>
    Effect.map(node.status, ({ members }) => {
      const peer = members.find((member) => member.http === http)?.nodeId
      return node.keyHolders().some(({ hasKey, isLinked, nodeId }) => nodeId === peer && isLinked && !hasKey)
    })

  return PeerHttp.of({
    send: Effect.fnUntraced(function*(http, request) {
      const all = yield* keys
      const at = (scheme: string) => Request.prependUrl(request, `${scheme}://${http}`)
      // Before authentication is enabled, a peer may have no key.
      if (all.length === 0 || (!node.access().requiresAuthentication && (yield* isKnownKeyless(http)))) {
        return yield* plain.execute(at("http"))
      }
      // During a key rotation, a peer may have only the old key.
      return yield* Effect.firstSuccessOf(
        all.map((key) => Effect.flatMap(clientOf(key), (client) => client.execute(at("https"))))
      )
    })
  })
})

/**
 * Connects to a peer using the cluster key. The TLS server name (SNI) signals that the client also has the key, so the
 * peer requests a client certificate.
 */
const dialerWith = (key: ClusterKey): ServerVerifyingHttpClient.Dial => (to) =>
  dialNode(
    key,
    { ...to, servername: serverNameOf(key.pin) },
    (tls) =>
      authenticates(key, tls.getPeerX509Certificate(), tls.authorized, "peer")
        ? null
        : new WrongClusterKey({ message: "the node does not have this cluster key" })
  )
