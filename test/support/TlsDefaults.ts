/**
 * Provides `ClusterKeys` and `OwnCertificate` to a test harness. A test that needs TLS provides them around the
 * harness, and every other test gets a node without a key or certificate.
 */
import { Effect, Layer, Option } from "effect"
import { ClusterKeys } from "../../src/transport/keys/ClusterKeys.ts"
import { OwnCertificate } from "../../src/transport/keys/OperatorCertificate.ts"

export const tlsDefaults: Layer.Layer<ClusterKeys | OwnCertificate> = Layer.fresh(Layer.merge(
  Layer.effect(ClusterKeys, Effect.map(Effect.serviceOption(ClusterKeys), Option.getOrNull)),
  Layer.effect(OwnCertificate, Effect.map(Effect.serviceOption(OwnCertificate), Option.getOrNull))
))
