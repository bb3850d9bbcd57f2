/**
 * Default settings and counters that the server's layers require. A test overrides a default by providing that service
 * around this layer.
 */
import { Effect, Layer } from "effect"
import { defaults, Limits } from "../../src/api/Limits.ts"
import { CurrentClientMemory } from "../../src/net/ClientMemory.ts"
import { MemoryLimit } from "../../src/node/MemoryQuota.ts"
import { OwnOrigins } from "../../src/ports/http/CrossOriginCheck.ts"
import { HostCheck } from "../../src/ports/http/HostCheck.ts"
import { StreamingEnabled } from "../../src/ports/http/streaming/WebSocketRoute.ts"
import { PlainHttp } from "../../src/server/access/Caller.ts"
import { CurrentClientRegistry } from "../../src/server/clients/ClientRegistry.ts"
import { Clients } from "../../src/server/clients/Clients.ts"
import { StatusHints } from "../../src/server/cluster/StatusHints.ts"
import { noIssuers, TokenVerifier } from "../../src/server/identity/TokenVerifier.ts"
import { makeTraffic, Traffic } from "../../src/server/metrics/TrafficCounters.ts"
import { ClientDrain, noDrain } from "../../src/server/streams/ClientDrain.ts"
import { orDefault, processDefaults } from "./ProcessDefaults.ts"
import { tlsDefaults } from "./TlsDefaults.ts"

const noClients = Clients.of({
  clients: () => Effect.succeed({ total: 0, summary: [], missingNodes: [], clients: [], cursor: null }),
  viewConnections: () => Effect.succeed({ connections: [], cursor: null }),
  losses: () => Effect.succeed({ losses: [], missingNodes: [], coverage: { reportsMs: 7_200_000, expiriesMs: null } }),
  viewLosses: () => Effect.succeed({ losses: [] }),
  reportLosses: () => Effect.void
})

export const serverDefaults = Layer.fresh(Layer.mergeAll(
  processDefaults,
  tlsDefaults,
  orDefault(ClientDrain, () => noDrain),
  orDefault(TokenVerifier, () => noIssuers),
  orDefault(CurrentClientMemory, () => null),
  orDefault(CurrentClientRegistry, () => null),
  orDefault(StatusHints, () => ({ read: Effect.succeed({}) })),
  orDefault(StreamingEnabled, () => true),
  orDefault(Clients, () => noClients),
  orDefault(Limits, () => defaults),
  orDefault(MemoryLimit, () => 0),
  orDefault(Traffic, makeTraffic),
  orDefault(PlainHttp, () => "loopback" as const),
  orDefault(HostCheck, () => ({ allows: () => true })),
  orDefault(OwnOrigins, () => new Set<string>())
))
