/**
 * A port of this node for clients: it listens, and has places for connections. All ports show the cluster's keys;
 * those for programs of other makers also show the certificate from the settings.
 */
import { Effect, type Scope } from "effect"
import type { Server } from "node:net"
import * as Entrance from "../net/Entrance.ts"
import * as Places from "../net/Places.ts"
import { OwnCertificate } from "../node/keys/Certificate.ts"
import { ClusterKeys } from "../node/keys/ClusterKeys.ts"
import { type CannotListen, cannotListen } from "./CannotListen.ts"

export interface Options
  extends Partial<Omit<Entrance.Options, "keys" | "certificate">>, Omit<Places.Options, "enter">
{}

/** Its connections end with the scope, when they have written what they have to say. */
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
      // The listener stays: without one, a connection that cannot be accepted would end the process.
      server.on("error", (cause) => resume(Effect.fail(cannotListen(protocol, { host, port }, cause))))
      server.listen({ host, port }, () => resume(Effect.void))
    }),
    () => Effect.sync(() => server.close())
  )
