/**
 * Authenticates etcd clients. The password is an access key or an identity token, and the user name is ignored. The
 * password is returned as the auth token that the client sends with every call, so the node stores no login state.
 */
import { Effect } from "effect"
import type { IncomingHttpHeaders } from "node:http2"
import type { Guard } from "../../server/access/AuthorizationGuard.ts"
import { type Caller, type Credential, credentialIn, withCredential } from "../../server/access/Caller.ts"
import type { Client } from "./Backend.ts"
import { fromProblem, invalid } from "./Errors.ts"
import { GrpcError } from "./grpc/GrpcError.ts"
import { type Method, unary } from "./grpc/Method.ts"
import * as Messages from "./Messages.ts"

/** Returns the credential in a call's gRPC metadata, or null if there is none. */
export const keyIn = (headers: IncomingHttpHeaders): Credential | null => {
  const text = headers["token"] ?? headers["authorization"]?.replace(/^Bearer +/i, "")
  return typeof text === "string" ? credentialIn(text) : null
}

/** Fails unless the caller is authenticated or needs no key. For an unknown key, the node first catches up its log. */
export const authenticate = (guard: Guard["Service"], caller: Caller): Effect.Effect<void, GrpcError> =>
  Effect.matchEffect(guard.catchUpFor(caller), {
    onFailure: ({ _tag, detail }) =>
      Effect.fail(
        new GrpcError(
          "unavailable",
          _tag === "Overloaded" ? detail : "This node is behind its cluster. Nothing was done."
        )
      ),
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
    const credential = credentialIn(password)
    return credential === null
      ? Effect.andThen(Effect.mapError(authenticate(guard, caller), notAKey), Effect.fail(notEnabled()))
      : Effect.as(authenticate(guard, withCredential(caller, credential)), {
        header: { revision: 1n },
        token: password
      })
  }),
  kind: "public"
})
