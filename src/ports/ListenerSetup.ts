/**
 * Shared setup for all client ports: the listener, the connection limit and TLS. Every port supports TLS with the
 * cluster keys. The ports for third-party clients also present the configured certificate.
 */
import { Effect, type Scope } from "effect"
import type { Server } from "node:net"
import * as ConnectionLimiter from "../net/ConnectionLimiter.ts"
import * as TlsDetection from "../net/TlsDetection.ts"
import { type Protocol, Traffic } from "../server/metrics/TrafficCounters.ts"
import { ClusterKeys } from "../transport/keys/ClusterKeys.ts"
import { OwnCertificate } from "../transport/keys/OperatorCertificate.ts"
import { cannotListen, type ListenError } from "./ListenError.ts"

/** The options that all client ports have. */
export interface PortOptions {
  readonly host: string
  /** 0 selects a free port. */
  readonly port: number
  /** Connections beyond this number are closed immediately. Default: `DefaultConnectionsMax`. */
  readonly connectionsMax?: number | undefined
}

interface LimiterOptions
  extends
    Partial<Omit<TlsDetection.Options, "keys" | "certificate">>,
    Omit<ConnectionLimiter.Options, "connectionsMax" | "enter">
{
  readonly connectionsMax?: number | undefined
}

/** Creates a port's connection limiter. When the scope closes, connections are closed after their pending writes. */
export const makeLimiter = Effect.fnUntraced(function*(
  protocol: Protocol,
  { alwaysRequestsCertificate = false, ...options }: LimiterOptions
) {
  const keys = yield* ClusterKeys
  const certificate = alwaysRequestsCertificate ? null : yield* OwnCertificate
  const enter = keys === null && certificate === null
    ? null
    : TlsDetection.make({ ...options, alwaysRequestsCertificate, certificate, keys: keys ?? Effect.succeed([]) })
  const connectionsMax = options.connectionsMax ?? (yield* ConnectionLimiter.DefaultConnectionsMax)
  const limiter = new ConnectionLimiter.ConnectionLimiter({ ...options, connectionsMax, enter })
  const traffic = yield* Traffic
  traffic.ports.set(protocol, limiter)
  yield* Effect.addFinalizer(() => Effect.sync(() => limiter.close()))
  return limiter
})

/** Binds a server to its address, and keeps it listening until the scope closes. */
export const listen = (
  server: Server,
  protocol: Protocol,
  { host, port }: PortOptions
): Effect.Effect<void, ListenError, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.callback((resume) => {
      // The error listener is never removed, because a failed accept would then crash the process.
      server.on("error", (cause) => resume(Effect.fail(cannotListen(protocol, { host, port }, cause))))
      server.listen({ host, port }, () => resume(Effect.void))
    }),
    () => Effect.sync(() => server.close())
  )
