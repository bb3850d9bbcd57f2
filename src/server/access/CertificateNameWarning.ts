/**
 * Warns at startup if no certificate of this node lists the address that it advertises. The cluster works without it,
 * but every client that verifies host names rejects this node, which typically shows only after a failover.
 */
import { Effect, Layer } from "effect"
import { advertisedHost } from "../../config/AdvertisedAddresses.ts"
import { NodeConfig } from "../../config/NodeConfig.ts"
import { isLoopback } from "../../config/Warnings.ts"
import { ClusterKeys } from "../../transport/keys/ClusterKeys.ts"
import { certificatesIn, coversHost, OwnCertificate } from "../../transport/keys/OperatorCertificate.ts"

export const layer = Layer.effectDiscard(Effect.gen(function*() {
  const address = advertisedHost(yield* NodeConfig)
  const keys = yield* ClusterKeys
  if (keys === null || isLoopback(address) || (yield* OwnCertificate)?.().isFor(address)) return
  const leaves = (yield* keys).flatMap(({ certificate }) => certificatesIn(certificate).slice(0, 1))
  if (leaves.some((leaf) => coversHost(leaf, address))) return
  const warning = Effect.logWarning(
    "This node's address is missing from its certificate, so curl and other clients that verify host names reject it"
  )
  yield* Effect.annotateLogs(warning, { address })
}))
