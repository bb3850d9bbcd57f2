/**
 * Default settings and counters that the server's layers require. A test overrides a default by providing that service
 * around this layer.
 */
import { type Context, Effect, Layer, Option } from "effect"
import { defaults, Limits } from "../../src/api/Limits.ts"
import { MemoryLimit } from "../../src/node/MemoryQuota.ts"
import { OwnOrigins } from "../../src/ports/http/CrossOriginCheck.ts"
import { PlainHttp } from "../../src/server/access/Caller.ts"
import { Clients } from "../../src/server/clients/Clients.ts"
import { makeTraffic, Traffic } from "../../src/server/metrics/TrafficCounters.ts"
import { tlsDefaults } from "./TlsDefaults.ts"

const orDefault = <I, S>(service: Context.Key<I, S>, fallback: () => NoInfer<S>): Layer.Layer<I> =>
  Layer.effect(service, Effect.map(Effect.serviceOption(service), Option.getOrElse(fallback)))

const noClients = Clients.of({
  clients: () => Effect.succeed({ total: 0, summary: [], missingNodes: [], clients: [], cursor: null }),
  viewConnections: () => Effect.succeed({ connections: [], cursor: null }),
  losses: () => Effect.succeed({ losses: [], missingNodes: [] }),
  viewLosses: () => Effect.succeed({ losses: [] }),
  reportLosses: () => Effect.void
})

export const serverDefaults = Layer.fresh(Layer.mergeAll(
  tlsDefaults,
  orDefault(Clients, () => noClients),
  orDefault(Limits, () => defaults),
  orDefault(MemoryLimit, () => 0),
  orDefault(Traffic, makeTraffic),
  orDefault(PlainHttp, () => "loopback" as const),
  orDefault(OwnOrigins, () => new Set<string>())
))
