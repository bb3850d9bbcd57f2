/**
 * Authenticates etcd clients. The password is an access key, and the user name is ignored. The key itself is returned
 * as the auth token that the client sends with every call, so the node stores no login state.
 */
import { Effect, Result } from "effect"
import type { IncomingHttpHeaders } from "node:http2"
import * as AccessKey from "../../access/AccessKey.ts"
import type { Caller } from "../../server/access/Caller.ts"
import type { Guard } from "../../server/access/Guard.ts"
import type { Client } from "./Backend.ts"
import { fromProblem, invalid } from "./Errors.ts"
import { GrpcError } from "./grpc/GrpcError.ts"
import { type Method, unary } from "./grpc/Method.ts"
import * as Messages from "./Messages.ts"

const hashOfKey = (text: unknown): string | null => {
  const key = typeof text === "string" ? Result.getOrUndefined(AccessKey.parse(text)) : undefined
  return key === undefined ? null : AccessKey.hashOf(key)
}

/** Returns the hash of the access key in a call's gRPC metadata, or null if the metadata has no key. */
export const keyIn = (headers: IncomingHttpHeaders): string | null =>
  hashOfKey(headers["token"] ?? headers["authorization"]?.replace(/^Bearer +/i, ""))

/** Fails unless the caller is authenticated or needs no key. For an unknown key, the node first catches up its log. */
export const authenticate = (guard: Guard["Service"], caller: Caller): Effect.Effect<void, GrpcError> =>
  Effect.matchEffect(guard.catchUpFor(caller), {
    onFailure: () => Effect.fail(new GrpcError("unavailable", "This node is behind its cluster. Nothing was done.")),
    onSuccess: () => {
      const denial = guard.authorize(caller, "whoAmI")
      return denial === null ? Effect.void : Effect.fail(fromProblem(denial))
    }
  })

/** etcd clients recognize this error message and continue without an auth token. */
export const notEnabledMessage = "etcdserver: authentication is not enabled"

const notEnabled = (): GrpcError => new GrpcError("failedPrecondition", notEnabledMessage)

const notAKey = (): GrpcError =>
  invalid("The password is not an access key. To create one: holdfast key new NAME --allow 'acquire:*'")

export const authenticateCall = (guard: Guard["Service"]): Method<Client> => ({
  ...unary(Messages.AuthenticateRequest, Messages.AuthenticateResponse, ({ password }, { caller }: Client) => {
    const key = hashOfKey(password)
    return key === null
      ? Effect.andThen(Effect.mapError(authenticate(guard, caller), notAKey), Effect.fail(notEnabled()))
      : Effect.as(authenticate(guard, { ...caller, key }), { header: { revision: 1n }, token: password })
  }),
  isPublic: true
})
