/**
 * Rejects the use of a client by a request other than the one that created it. In workerd, sockets and timers belong to
 * one request and stop with it, so a shared client would hang, or stop renewing its locks. All requests to one Durable
 * Object count as one.
 */
import { Effect, Layer, Result } from "effect"
import { InvalidRequest } from "../api/Problems.ts"
import { Client } from "./engine/Client.ts"

declare const WebSocketPair: new() => readonly [{ readonly readyState: number }]

const otherRequestError = () =>
  new InvalidRequest({
    field: "client",
    detail: "This client belongs to another request, and workerd does not share connections and timers between " +
      "requests: create a client in each request."
  })

const guarded = (client: Client["Service"]): Client["Service"] => {
  // workerd has no API for the current request, but throws if an I/O object of another request is accessed.
  const [probe] = new WebSocketPair()
  const isOwner = () => Result.isSuccess(Result.try(() => probe.readyState))
  const ifOwner = <A, E>(effect: Effect.Effect<A, E>) =>
    Effect.suspend((): Effect.Effect<A, E | InvalidRequest> => isOwner() ? effect : Effect.fail(otherRequestError()))
  return {
    ...client,
    acquire: (request, restore) => ifOwner(client.acquire(request, restore)),
    begin: (request, listener) => {
      if (isOwner()) return client.begin(request, listener)
      listener.rejected(otherRequestError())
      return { cancel: (done) => done() }
    },
    get: (name) => ifOwner(client.get(name)),
    check: (name, token) => ifOwner(client.check(name, token)),
    free: (name, request) => ifOwner(client.free(name, request))
  }
}

/** Wraps the engine. A watch needs no guard, because it opens its own connection. */
export const withRequestGuard = <E>(engine: Layer.Layer<Client, E>): Layer.Layer<Client, E> =>
  Layer.provide(Layer.effect(Client, Effect.map(Client, guarded)), engine)
