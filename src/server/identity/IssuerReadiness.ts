/**
 * Makes a node unready while it lacks an issuer's keys and a ready peer has them. A load balancer then prefers that
 * peer, and a rolling update stops before it restarts the peer. The peer must lack fewer issuers' keys than this node,
 * so some node always stays ready, and an issuer's outage never takes the cluster offline.
 */
import { Effect, Layer, type Scope } from "effect"
import { HttpClientRequest, HttpClientResponse } from "effect/http"
import { AccessView } from "../../api/AccessEndpoints.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { ClusterStatus } from "../cluster/ClusterStatus.ts"
import { PeerHttp } from "../cluster/PeerHttp.ts"
import { type IssuerState, TokenVerifier } from "./TokenVerifier.ts"

export type ReadyPeer = Pick<AccessView, "issuers">

const pollMillis = 2_000
const peerTimeoutMillis = 5_000

const isBetter = (issuers: NonNullable<ReadyPeer["issuers"]>, missing: ReadonlyArray<string>): boolean =>
  issuers.some(({ hasKeys, issuer }) => hasKeys && missing.includes(issuer)) &&
  issuers.filter(({ hasKeys }) => !hasKeys).length < missing.length

/** Extends the node's reason for being unready. Peers are queried in the background, while keys are missing. */
export const make = Effect.fnUntraced(function*(
  issuers: ReadonlyArray<IssuerState>,
  unready: Effect.Effect<string | null>,
  readyPeers: Effect.Effect<ReadonlyArray<ReadyPeer>>
): Effect.fn.Return<Effect.Effect<string | null>, never, Scope.Scope> {
  const missing = () => issuers.filter(({ isFresh }) => !isFresh).map(({ name }) => name)
  // One successful probe would let a rolling update continue, so a new node is unready until it has queried its peers.
  let cause: string | null = "has not yet queried its peers"
  const poll = Effect.gen(function*() {
    if (missing().length === 0) cause = null
    else if ((yield* unready) === null) {
      const hasBetterPeer = (yield* readyPeers).some(({ issuers = [] }) => isBetter(issuers, missing()))
      // Readiness probes need no key, so the reason names neither the peer nor the issuer.
      cause = hasBetterPeer ? "a peer has them" : null
    }
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(poll, Effect.sleep(pollMillis))))
  return Effect.map(unready, (reason) => {
    if (reason !== null || cause === null || missing().length === 0) return reason
    return `This node lacks the signing keys of an issuer, and ${cause}: see its log.`
  })
})

/** Replaces `ClusterStatus` with a version whose readiness includes the issuers' keys. */
export const layer = Layer.effect(
  ClusterStatus,
  Effect.gen(function*() {
    const cluster = yield* ClusterStatus
    const { issuers } = yield* TokenVerifier
    if (issuers.length === 0) return cluster
    const { status } = yield* RaftNode
    const { send } = yield* PeerHttp
    const get = (http: string, path: string) =>
      Effect.flatMap(send(http, HttpClientRequest.get(path)), HttpClientResponse.filterStatusOk)
    // A peer that does not respond cannot serve clients either.
    const ifReady = (http: string): Effect.Effect<ReadonlyArray<ReadyPeer>> =>
      get(http, "/readyz").pipe(
        Effect.flatMap((response) => response.text),
        Effect.andThen(get(http, "/access")),
        Effect.flatMap(HttpClientResponse.schemaBodyJson(AccessView)),
        Effect.map((peer) => [peer]),
        Effect.timeout(peerTimeoutMillis),
        Effect.orElseSucceed(() => [])
      )
    const readyPeers = Effect.flatMap(status, ({ members, nodeId }) => {
      const addresses = members.flatMap((member) => member.nodeId === nodeId ? [] : member.http ?? [])
      return Effect.map(Effect.forEach(addresses, ifReady, { concurrency: "unbounded" }), (peers) => peers.flat())
    })
    return { ...cluster, unready: yield* make(issuers, cluster.unready, readyPeers) }
  })
)
