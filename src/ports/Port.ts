/**
 * What all client ports share: the listener, the connection limit and TLS. Every port presents the cluster keys. Ports
 * for third-party clients also present the configured certificate.
 */
import { Effect, type Scope } from "effect"
import type { Server } from "node:net"
import * as Places from "../net/ConnectionLimiter.ts"
import * as Entrance from "../net/TlsDetection.ts"
import { OwnCertificate } from "../transport/keys/Certificate.ts"
import { ClusterKeys } from "../transport/keys/ClusterKeys.ts"
import { type CannotListen, cannotListen } from "./CannotListen.ts"

export interface Options
  extends Partial<Omit<Entrance.Options, "keys" | "certificate">>, Omit<Places.Options, "enter">
{}

/** The connections close with the scope, after their pending writes. */
export const makePlaces = Effect.fnUntraced(function*(
  { asksForKey = false, connectionsMax, makeRoom, ...entry }: Options
): Effect.fn.Return<Places.Places, never, ClusterKeys | OwnCertificate | Scope.Scope> {
  const keys = yield* ClusterKeys
  const certificate = asksForKey ? null : yield* OwnCertificate
  const enter = keys === null && certificate === null
    ? null
    : Entrance.make({ ...entry, asksForKey, certificate, keys: keys ?? Effect.succeed([]) })
  const places = new Places.Places({ enter, connectionsMax, makeRoom })
  yield* Effect.addFinalizer(() => Effect.sync(() => places.close()))
  return places
})

/** Listens until the scope closes. */
export const listen = (
  server: Server,
  protocol: "RPC" | "Redis" | "etcd",
  { host, port }: { readonly host: string; readonly port: number }
): Effect.Effect<void, CannotListen, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.callback((resume) => {
      // The listener is never removed: without one, a failed accept would crash the process.
      server.on("error", (cause) => resume(Effect.fail(cannotListen(protocol, { host, port }, cause))))
      server.listen({ host, port }, () => resume(Effect.void))
    }),
    () => Effect.sync(() => server.close())
  )
