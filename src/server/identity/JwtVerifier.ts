/**
 * Verifies identity tokens with `jose`: algorithm, signature, issuer, audience and validity period. Before
 * verification, a token's claims are used only to select a configured issuer, and its header only to select one of that
 * issuer's keys.
 */
import { Clock, DateTime, Effect, Layer, Result, type Scope } from "effect"
import { decodeJwt, decodeProtectedHeader, errors, type JWK, type JWTPayload, jwtVerify } from "jose"
import { hash } from "node:crypto"
import { tokenBytesMax } from "../../access/IdentityTokenFormat.ts"
import type { Overloaded } from "../../api/Problems.ts"
import type { IdentitySettings } from "../../config/IdentitySettings.ts"
import { wallTime } from "../TimestampFormat.ts"
import { fetchKeys, quoted } from "./IssuerClient.ts"
import { IssuerKeys, type SigningKey } from "./IssuerKeys.ts"
import { TokenVerifier, type Verification, type Verified } from "./TokenVerifier.ts"

/**
 * The tolerance for an issuer whose clock is ahead of this node's, so that newly issued tokens are accepted. The
 * tolerance does not apply to token expiry (see `Verified`).
 */
const clockSkewSeconds = 60

/** HTTP and etcd clients send their token with every request, so successful verifications are cached. */
const cachedMax = 10_000

export const layer = (settings: IdentitySettings | null): Layer.Layer<never> =>
  settings === null ? Layer.empty : Layer.effect(TokenVerifier, make(settings))

export const make = Effect.fnUntraced(function*(
  settings: IdentitySettings
): Effect.fn.Return<TokenVerifier, never, Scope.Scope> {
  const issuers = yield* Effect.forEach(
    settings.issuers,
    (issuer) =>
      IssuerKeys.make({ name: issuer.name, fetch: fetchKeys(issuer), ageMillisMax: settings.keysAgeMillisMax })
  )
  const cache = new Map<string, { readonly verified: Verified; readonly issuer: IssuerKeys }>()

  const verifyAnew = Effect.fnUntraced(function*(token: string, id: string) {
    const claimed = claimsOf(token)
    const issuer = claimed === null ? undefined : yield* issuerOf(settings, issuers, claimed)
    if (claimed === null || issuer === undefined) return foreign(claimed)
    const verification = yield* verifyWith(settings, issuer, token, claimed)
    if (verification._tag !== "Verified") return verification
    if (cache.size >= cachedMax) cache.clear()
    cache.set(id, { verified: verification, issuer })
    return verification
  })

  return {
    issuers: issuers.map(({ name }) => name),
    verify: (token) =>
      Effect.suspend(() => {
        const id = hash("sha256", token, "base64url")
        const known = cache.get(id)
        const isUsable = known !== undefined && known.issuer.isFresh && !known.verified.signingKey.isWithdrawn
        return isUsable ? Effect.succeed(known.verified) : verifyAnew(token, id)
      })
  }
})

/** The unverified claims and header fields of an identity token. */
interface Claimed {
  readonly iss: string
  readonly alg: string
  readonly kid: string | undefined
}

const claimsOf = (token: string): Claimed | null =>
  Result.getOrNull(Result.try(() => {
    const { iss } = decodeJwt(token)
    const { alg, kid } = decodeProtectedHeader(token)
    const isWellFormed = typeof iss === "string" && typeof alg === "string" && typeof (kid ?? "") === "string"
    return isWellFormed ? { iss, alg, kid } : null
  }))

/**
 * Finds the configured issuer of a token. The `iss` value of Kubernetes is unknown until its keys have been downloaded.
 * Until then, a token that matches no other issuer may be a Kubernetes token, and has to wait for that download.
 */
const issuerOf = (
  settings: IdentitySettings,
  issuers: ReadonlyArray<IssuerKeys>,
  { iss, kid }: Claimed
): Effect.Effect<IssuerKeys | undefined, Overloaded> => {
  const isOidc = (at: number) => settings.issuers[at]!._tag === "Oidc"
  const match = () => issuers.find((issuer, at) => (isOidc(at) ? issuer.name : issuer.iss) === iss)
  const undiscovered = issuers.find((issuer, at) => !isOidc(at) && issuer.iss === null)
  return match() !== undefined || undiscovered === undefined
    ? Effect.sync(match)
    : Effect.map(undiscovered.find(kid), match)
}

const foreign = (claimed: Claimed | null): Verification => ({
  _tag: "Foreign",
  detail: claimed === null
    ? "this identity token is not a JWT with an issuer"
    : `this identity token is from ${quoted(claimed.iss)}, which is not in the node's oidcIssuers`
})

const rejected = (fault: string) => ({ _tag: "Rejected", detail: `this identity token ${fault}` }) as const

const verifyWith = Effect.fnUntraced(function*(
  { algorithms, audiences }: IdentitySettings,
  issuer: IssuerKeys,
  token: string,
  { alg, iss, kid }: Claimed
): Effect.fn.Return<Verification, Overloaded> {
  if (token.length > tokenBytesMax) return rejected(`is longer than ${tokenBytesMax} bytes`)
  if (!algorithms.includes(alg)) {
    return rejected(`is signed with ${quoted(alg)}, but the node's oidcAlgorithms allows ${algorithms.join(", ")}`)
  }
  const signingKey = yield* issuer.find(kid)
  if (signingKey === null) return rejected(`is signed with a key that the issuer ${issuer.name} does not publish`)
  const options = {
    issuer: iss,
    audience: [...audiences],
    algorithms: [...algorithms],
    requiredClaims: ["sub", "exp"],
    clockTolerance: clockSkewSeconds,
    currentDate: DateTime.toDateUtc(DateTime.makeUnsafe(yield* Clock.currentTimeMillis))
  }
  const verified = Effect.tryPromise({
    try: () => jwtVerify(token, signingKey.jwk as JWK, options),
    catch: (error) => rejectionFor(error, issuer.name, audiences)
  })
  return yield* Effect.match(verified, {
    onSuccess: ({ payload }) => verifiedAs(issuer.name, payload, signingKey),
    onFailure: (rejection) => rejection
  })
})

/** Converts a JWT time claim to milliseconds, clamped to the range that `wallTime` can format. */
const millisOf = (seconds = 0): number => Math.min(Math.max(1, seconds * 1_000), 8.64e15)

const verifiedAs = (issuer: string, { exp, sub }: JWTPayload, signingKey: SigningKey): Verification =>
  typeof sub === "string"
    ? { _tag: "Verified", issuer, subject: sub, expiresAt: millisOf(exp), signingKey }
    : rejected("has no valid `sub` claim")

/**
 * Converts a `jose` error to a rejection. `jose` verifies the signature before the claims, so the subject reported with
 * a claim error is authentic.
 */
const rejectionFor = (error: unknown, issuer: string, audiences: ReadonlyArray<string>): Verification => {
  if (!(error instanceof errors.JWTClaimValidationFailed || error instanceof errors.JWTExpired)) {
    return rejected("has an invalid signature")
  }
  const { claim, payload: { exp, nbf, sub }, reason } = error
  const faults: Readonly<Record<string, () => string>> = {
    aud: () => `is for another audience: request it for ${audiences.join(" or ")}`,
    exp: () => `expired at ${wallTime(millisOf(exp))}`,
    nbf: () => `is not valid before ${wallTime(millisOf(nbf))}: check the clocks of the node and the issuer`
  }
  const fault = (reason === "check_failed" ? faults[claim]?.() : undefined) ?? `has no valid \`${claim}\` claim`
  return { ...rejected(fault), ...typeof sub === "string" && { identity: { issuer, subject: sub } } }
}
