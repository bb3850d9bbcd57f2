/**
 * Verifies identity tokens with `jose`: algorithm, signature, issuer, audience and validity period. Before
 * verification, a token's claims are used only to select a configured issuer, and its header only to select one of that
 * issuer's keys.
 */
import { Clock, DateTime, Effect, Layer, Result, type Scope } from "effect"
import { decodeJwt, decodeProtectedHeader, errors, type JWTPayload, jwtVerify, type JWTVerifyOptions } from "jose"
import { hash } from "node:crypto"
import { tokenBytesMax } from "../../access/IdentityTokenFormat.ts"
import type { Overloaded } from "../../api/Problems.ts"
import type { IdentitySettings, Issuer } from "../../config/IdentitySettings.ts"
import { wallTime } from "../TimestampFormat.ts"
import { fetchKeys, quoted } from "./IssuerClient.ts"
import { type Candidate, IssuerKeys, type SigningKey } from "./IssuerKeys.ts"
import * as IssuerKeysFile from "./IssuerKeysFile.ts"
import { noIssuers, TokenVerifier, type Verification, type Verified } from "./TokenVerifier.ts"

/**
 * The tolerance for an issuer whose clock is ahead of this node's, so that newly issued tokens are accepted. The
 * tolerance does not apply to token expiry (see `Verified`).
 */
const clockSkewSeconds = 60

/** HTTP and etcd clients send their token with every request, so successful verifications are cached. */
const cachedMax = 10_000

/**
 * The types of JWT that an issuer signs for other purposes than access (RFC 8725 §3.11). Issuers use many types for
 * access tokens, so all others are accepted.
 */
const otherPurposes =
  /^(application\/)?(logout|secevent|dpop|oauth-authz-req|token-introspection|client-authentication)\+jwt$/i

export const layer = (settings: IdentitySettings | null, dataDir: string): Layer.Layer<TokenVerifier> =>
  Layer.effect(
    TokenVerifier,
    settings === null ? Effect.succeed(noIssuers) : make(settings, IssuerKeysFile.inDirectory(dataDir))
  )

/** Saved keys are used only while the settings name the same source. */
const sourceOf = (issuer: Issuer): string =>
  `${issuer.name} ${issuer._tag === "Kubernetes" ? issuer.apiUrl : issuer.keysUrl ?? "discovery"}`

export const make = Effect.fnUntraced(function*(
  settings: IdentitySettings,
  keysFile: IssuerKeysFile.TextFile
): Effect.fn.Return<TokenVerifier["Service"], never, Scope.Scope> {
  const file = yield* IssuerKeysFile.open(keysFile, settings.issuers.map(sourceOf))
  const issuers = yield* Effect.forEach(settings.issuers, (issuer) =>
    IssuerKeys.make({
      name: issuer.name,
      fetch: fetchKeys(issuer),
      ageMillisMax: settings.keysAgeMillisMax,
      saved: file.saved(sourceOf(issuer)),
      save: (keys) => file.save(sourceOf(issuer), keys)
    }))
  const kubernetes = issuers.find((_, at) => settings.issuers[at]!._tag === "Kubernetes")
  const cache = new Map<string, { readonly verified: Verified; readonly issuer: IssuerKeys }>()

  const verifyUncached = Effect.fnUntraced(function*(token: string, id: string) {
    const claimed = claimsOf(token)
    if (claimed === null) return foreign(claimed)
    // A configured URL takes precedence, because a managed API server may not publish all keys of its issuer.
    const named = issuers.find((issuer) => issuer !== kubernetes && issuer.name === claimed.iss) ??
      (kubernetes?.iss === claimed.iss ? kubernetes : undefined)
    const issuer = named ?? (kubernetes !== undefined && mayBeFrom(kubernetes, claimed) ? kubernetes : undefined)
    if (issuer === undefined) return foreign(claimed)
    const verification = yield* verifyWith(settings, issuer, token, claimed)
    const isUnsigned = verification._tag === "Rejected" && verification.identity === undefined
    if (named === undefined && isUnsigned) return foreign(claimed)
    if (verification._tag !== "Verified") return verification
    if (cache.size >= cachedMax) cache.clear()
    cache.set(id, { verified: verification, issuer })
    return verification
  })

  return {
    issuers,
    verify: (token) =>
      Effect.suspend(() => {
        const id = hash("sha256", token, "base64url")
        const known = cache.get(id)
        const isUsable = known !== undefined && known.issuer.isFresh && !known.verified.signingKey.isWithdrawn
        return isUsable ? Effect.succeed(known.verified) : verifyUncached(token, id)
      })
  }
})

/** The unverified claims and header fields of an identity token. */
interface Claimed {
  readonly iss: string
  readonly sub: unknown
  readonly alg: string
  readonly typ: unknown
  readonly kid: string | undefined
}

const claimsOf = (token: string): Claimed | null =>
  Result.getOrNull(Result.try(() => {
    const { iss, sub } = decodeJwt(token)
    const { alg, kid, typ } = decodeProtectedHeader(token)
    const isWellFormed = typeof iss === "string" && typeof alg === "string" && typeof (kid ?? "") === "string"
    return isWellFormed ? { iss, sub, alg, typ, kid } : null
  }))

/**
 * Whether a token with an unknown `iss` may be from the API server. While Kubernetes changes its issuer URL, both URLs
 * are valid, but discovery names only one. The signature therefore decides.
 */
const mayBeFrom = (kubernetes: IssuerKeys, { kid, sub }: Claimed): boolean =>
  kubernetes.iss === null || (kid !== undefined && kubernetes.has(kid)) ||
  (typeof sub === "string" && sub.startsWith("system:serviceaccount:"))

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
  { alg, iss, kid, typ }: Claimed
): Effect.fn.Return<Verification, Overloaded> {
  if (token.length > tokenBytesMax) return rejected(`is longer than ${tokenBytesMax} bytes`)
  if (!algorithms.includes(alg)) {
    return rejected(`is signed with ${quoted(alg)}, but the node's oidcAlgorithms allows ${algorithms.join(", ")}`)
  }
  if (typeof typ === "string" && otherPurposes.test(typ)) {
    return rejected(`has the type ${quoted(typ)}, which grants no access`)
  }
  const candidates = yield* issuer.find(kid)
  if (candidates.length === 0) return rejected(`is signed with a key that the issuer ${issuer.name} does not publish`)
  const options = {
    issuer: iss,
    audience: [...audiences],
    algorithms: [...algorithms],
    requiredClaims: ["sub", "exp"],
    clockTolerance: clockSkewSeconds,
    currentDate: DateTime.toDateUtc(DateTime.makeUnsafe(yield* Clock.currentTimeMillis))
  }
  const attempt = (keys: ReadonlyArray<Candidate>) => verifyWithAny(keys, token, options, issuer.name)
  const verification = yield* attempt(candidates)
  if (verification !== null) return verification
  // The issuer may have a new key with the same ID, or may not use IDs.
  const retried = (yield* issuer.download()) ? yield* attempt(yield* issuer.find(kid)) : null
  return retried ?? rejected("has an invalid signature")
})

/** Returns null if none of the keys has signed the token. */
const verifyWithAny = Effect.fnUntraced(function*(
  candidates: ReadonlyArray<Candidate>,
  token: string,
  options: JWTVerifyOptions & { readonly audience: Array<string> },
  issuer: string
): Effect.fn.Return<Verification | null> {
  for (const { select, signingKey } of candidates) {
    const verification = yield* Effect.promise(() =>
      jwtVerify(token, select, options).then(
        ({ payload }) => verifiedAs(issuer, payload, signingKey),
        (error: unknown) => rejectionFor(error, issuer, options.audience)
      )
    )
    if (verification !== null) return verification
  }
  return null
})

/** Converts a JWT time claim to milliseconds, clamped to the range that `wallTime` can format. */
const millisOf = (seconds = 0): number => Math.min(Math.max(1, seconds * 1_000), 8.64e15)

const verifiedAs = (issuer: string, { exp, sub }: JWTPayload, signingKey: SigningKey): Verification =>
  typeof sub === "string"
    ? { _tag: "Verified", issuer, subject: sub, expiresAt: millisOf(exp), signingKey }
    : rejected("has no valid `sub` claim")

/**
 * Converts a `jose` error to a rejection. `jose` verifies the signature before the claims, so the subject reported with
 * a claim error is authentic. Returns null for any other error.
 */
const rejectionFor = (error: unknown, issuer: string, audiences: ReadonlyArray<string>): Verification | null => {
  if (!(error instanceof errors.JWTClaimValidationFailed || error instanceof errors.JWTExpired)) return null
  const { claim, payload: { exp, nbf, sub }, reason } = error
  const faults: Readonly<Record<string, () => string>> = {
    aud: () => `is for another audience: request it for ${audiences.join(" or ")}`,
    exp: () => `expired at ${wallTime(millisOf(exp))}`,
    nbf: () => `is not valid before ${wallTime(millisOf(nbf))}: check the clocks of the node and the issuer`
  }
  const fault = (reason === "check_failed" ? faults[claim]?.() : undefined) ?? `has no valid \`${claim}\` claim`
  return { ...rejected(fault), ...typeof sub === "string" && { identity: { issuer, subject: sub } } }
}
