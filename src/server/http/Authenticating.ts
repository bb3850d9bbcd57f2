/**
 * Finds out who sends an HTTP request: by its access key, or else by the login of a browser. Without either the caller
 * is nobody. So is the bearer of another kind of token, which a proxy may have added.
 */
import { Context, Effect, Layer, Result } from "effect"
import { HttpServerRequest } from "effect/http"
import type { IncomingMessage } from "node:http"
import { hashOf, parse } from "../../access/AccessKey.ts"
import { Authentication, cookieName, keyHeader } from "../../api/Authentication.ts"
import { provenBy } from "../../net/Proven.ts"
import { CurrentCaller, makeCallerOf, PlainHttp } from "../access/Caller.ts"
import { Guard } from "../access/Guard.ts"
import { Logins } from "../access/Logins.ts"
import * as Words from "../access/Words.ts"
import { forwardedProtocol } from "./Forwarded.ts"

const makeAuthenticate = Effect.gen(function*() {
  const plainHttp = yield* PlainHttp
  const warnOfProxy = yield* Effect.cached(Effect.logWarning(
    "A proxy on this machine forwards access keys without reporting whether it received them over TLS. Make it " +
      "send X-Forwarded-Proto, or set --plain-http to proxied (accept such keys) or strict (reject them)"
  ))
  const guard = yield* Guard
  const logins = yield* Logins
  const callerOf = yield* makeCallerOf
  const keyOf = (cookie: string) =>
    Effect.flatMap(logins.keyOf(cookie), (key) =>
      // The key may have been made a moment ago, and not be known here yet.
      key === null
        ? Effect.andThen(guard.meet({ ...unknown, key: cookie }), logins.keyOf(cookie))
        : Effect.succeed(key))
  return <A, E, R>(handle: Effect.Effect<A, E, R>) =>
    Effect.gen(function*() {
      const { cookies, headers, source } = yield* HttpServerRequest.HttpServerRequest
      const { authorization, [keyHeader]: beside } = headers
      const shown = (authorization && keyIn(authorization)) || (beside ? hashIn(beside) : null)
      const cookie = cookies[cookieName]
      const key = shown ?? (cookie === undefined ? null : yield* keyOf(cookie))
      const proven = provenBy((source as IncomingMessage).socket)
      const protocol = key === null || proven.isEncrypted ? "direct" : forwardedProtocol(headers)
      const asks = callerOf(proven, key, protocol === "plain" || (protocol === "unknown" && plainHttp === "strict"))
      if (protocol === "unknown" && plainHttp === "loopback" && asks.isPrivate) yield* warnOfProxy
      const caller = key === null ? { ...asks, ...(authorization ? wordsFor(authorization) : unasked) } : asks
      yield* guard.meet(caller)
      return yield* Effect.provideService(handle, CurrentCaller, caller)
    })
})

const unknown = { isOperator: false, isPrivate: true, from: "" }

const keyIn = (authorization: string): string | null => hashIn(/^Bearer +(\S+)$/i.exec(authorization)?.[1] ?? "")

const hashIn = (text: string): string | null => Result.match(parse(text), { onSuccess: hashOf, onFailure: () => null })

/** For who has sent no `Authorization`. */
const unasked = { needsKey: Words.noHeader, needsAdminKey: Words.noAdminHeader }

/** What is wrong with a key that is none. People lose a character of it, or put quotes around it. */
const wordsFor = (authorization: string) => {
  const [shown] = /hfk_[^\s"']*/.exec(authorization) ?? []
  if (shown === undefined) return unasked
  const slip = Result.match(parse(shown), { onSuccess: () => Words.notAsKey, onFailure: Words.slipIn })
  return { needsKey: slip, needsAdminKey: slip }
}

/** Runs a handler as the caller that sent the request. */
export class Authenticate
  extends Context.Service<Authenticate, Effect.Success<typeof makeAuthenticate>>()("server/http/Authenticate")
{
  static readonly layer = Layer.effect(Authenticate, makeAuthenticate)
}

export const layer = Layer.provide(Layer.effect(Authentication, Authenticate), Authenticate.layer)
