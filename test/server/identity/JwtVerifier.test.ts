/** The verification of identity tokens against an issuer on loopback. TestClock controls all time. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import { createPublicKey, createSecretKey, generateKeyPairSync } from "node:crypto"
import { writeFileSync } from "node:fs"
import type { ServerResponse } from "node:http"
import { dirname, join } from "node:path"
import type { Issuer } from "../../../src/config/IdentitySettings.ts"
import { fetchKeys } from "../../../src/server/identity/IssuerClient.ts"
import * as JwtVerifier from "../../../src/server/identity/JwtVerifier.ts"
import * as MockIssuer from "./MockIssuer.ts"

const oidc = ({ caFile, url }: MockIssuer.MockIssuer, more: object = {}): Issuer => ({
  _tag: "Oidc",
  name: url,
  keysUrl: null,
  caFile,
  ...more
})

const kubernetes = ({ caFile, url }: MockIssuer.MockIssuer): Issuer => ({
  _tag: "Kubernetes",
  name: "kubernetes",
  apiUrl: url,
  credentialsDir: dirname(caFile)
})

/** Returns a function that describes the result of a verification. */
const verifierOf = (...issuers: ReadonlyArray<Issuer>) =>
  JwtVerifier.make({ issuers, audiences: ["holdfast"], algorithms: ["ES256"], keysAgeMillisMax: 3_600_000 }).pipe(
    Effect.provide(Logger.layer([])),
    Effect.map(({ verify }) => (token: Effect.Effect<string>) =>
      Effect.match(Effect.flatMap(token, verify), {
        onSuccess: (result) =>
          result._tag === "Verified"
            ? `Verified: ${result.issuer} ${result.subject}`
            : `${result._tag}: ${result.detail}`,
        onFailure: ({ _tag, detail }) => `${_tag}: ${detail}`
      })
    )
  )

const start = Effect.andThen(TestClock.setTime(1_000_000_000_000), MockIssuer.start)
const now = 1_000_000_000

describe("Token verification", () => {
  it.effect("a valid token yields its issuer and subject", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      const verify = yield* verifierOf(oidc(issuer))
      const valid = [{}, { aud: ["other", "holdfast"] }, { nbf: now + 60 }]
      for (const claims of valid) {
        assert.strictEqual(yield* verify(issuer.sign(claims)), `Verified: ${issuer.url} worker`)
      }
    }))

  it.effect.each<readonly [string, Record<string, unknown>, string]>([
    ["another audience", { aud: "vault" }, "is for another audience: request it for holdfast"],
    ["no audience", { aud: undefined }, "has no valid `aud` claim"],
    ["a past expiry", { exp: now - 61 }, "expired at 2001-09-09T01:45:39.000Z"],
    ["no expiry", { exp: undefined }, "has no valid `exp` claim"],
    ["a future start", { nbf: now + 61 }, "is not valid before 2001-09-09T01:47:41.000Z"],
    ["no subject", { sub: undefined }, "has no valid `sub` claim"],
    ["a numeric subject", { sub: 7 }, "has no valid `sub` claim"],
    ["more than 4,000 bytes", { padding: "x".repeat(3_000) }, "is longer than 4000 bytes"]
  ])("a token with %s is rejected with that cause", ([, claims, cause]) =>
    Effect.gen(function*() {
      const issuer = yield* start
      const verify = yield* verifierOf(oidc(issuer))
      assert.include(yield* verify(issuer.sign(claims)), `Rejected: this identity token ${cause}`)
    }))

  it.effect("a token that is signed with another key, or with an algorithm that is not allowed, is rejected", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      const verify = yield* verifierOf(oidc(issuer))
      const { kid, privateKey } = issuer.keys[0]!
      assert.include(yield* verify(issuer.sign({}, { ...MockIssuer.newKeyPair(), kid })), "has an invalid signature")
      const published = createSecretKey(createPublicKey(privateKey).export({ type: "spki", format: "der" }))
      assert.include(yield* verify(issuer.sign({}, { kid, privateKey: published }, { alg: "HS256" })), "with \"HS256\"")
      const p384 = generateKeyPairSync("ec", { namedCurve: "P-384" }).privateKey
      assert.include(yield* verify(issuer.sign({}, { kid, privateKey: p384 }, { alg: "ES384" })), "with \"ES384\"")
      const none = Buffer.from(JSON.stringify({ alg: "none", kid })).toString("base64url")
      assert.include(
        yield* verify(Effect.map(issuer.sign(), (token) => token.replace(/^[^.]+/, none))),
        "with \"none\""
      )
    }))

  it.effect("one issuer's key does not verify a token that names another configured issuer", () =>
    Effect.gen(function*() {
      const [first, second] = [yield* start, yield* start]
      const verify = yield* verifierOf(oidc(first), oidc(second))
      assert.match(yield* verify(first.sign({ iss: second.url })), /^(Rejected|Overloaded)/)
      assert.strictEqual(yield* verify(second.sign()), `Verified: ${second.url} worker`)
    }))

  it.effect("an issuer that is not configured is never contacted, even if a token's header links to it", () =>
    Effect.gen(function*() {
      const [issuer, other] = [yield* start, yield* start]
      const verify = yield* verifierOf(oidc(issuer))
      const linked = other.sign({ iss: issuer.url }, other.keys[0], { jku: `${other.url}/keys` })
      assert.match(yield* verify(linked), /^(Rejected|Overloaded)/)
      assert.include(yield* verify(other.sign()), `Foreign: this identity token is from "${other.url}"`)
      assert.include(yield* verify(Effect.succeed("eyJ.a.b")), "Foreign: this identity token is not a JWT")
      assert.deepStrictEqual(other.requests, [])
    }))

  it.effect("a cached token is verified again after its signing key is withdrawn or becomes too old", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      const verify = yield* verifierOf(oidc(issuer))
      const old = Effect.succeed(yield* issuer.sign())
      assert.include(yield* verify(old), "Verified")
      issuer.keys = [MockIssuer.newKeyPair()]
      yield* TestClock.adjust("10 seconds")
      const current = Effect.succeed(yield* issuer.sign({ exp: now + 86_400 }))
      assert.include(yield* verify(current), "Verified")
      yield* TestClock.adjust("10 seconds")
      assert.include(yield* verify(old), "does not publish")
      issuer.override = (response) => response.writeHead(503).end()
      yield* TestClock.adjust("1 hour")
      assert.include(yield* verify(current), "Overloaded: This node cannot download the signing keys")
    }))

  it.effect("the issuer kubernetes takes its name and keys from the API server, and ignores jwks_uri", () =>
    Effect.gen(function*() {
      const [server, elsewhere] = [yield* start, yield* start]
      server.discovery = { issuer: elsewhere.url, jwks_uri: `${elsewhere.url}/keys` }
      const verify = yield* verifierOf(kubernetes(server))
      assert.strictEqual(yield* verify(server.sign({ iss: elsewhere.url })), "Verified: kubernetes worker")
      assert.include(yield* verify(server.sign({ iss: "kubernetes" })), "Foreign")
      assert.deepStrictEqual(server.requests, [
        { path: "/.well-known/openid-configuration", authorization: "Bearer node-token" },
        { path: "/openid/v1/jwks", authorization: "Bearer node-token" }
      ])
      assert.deepStrictEqual(elsewhere.requests, [])
    }))

  it.effect("verification fails with a retryable error if the API server has not yet supplied any keys", () =>
    Effect.gen(function*() {
      const server = yield* start
      server.override = (response) => response.writeHead(403).end()
      const verify = yield* verifierOf(kubernetes(server))
      assert.include(yield* verify(server.sign()), "Overloaded")
    }))
})

describe("Key download", () => {
  it.effect("keys on another host are downloaded only if the settings name that host", () =>
    Effect.gen(function*() {
      const [issuer, host] = [yield* start, yield* start]
      const keysUrl = `${host.url}/keys`
      issuer.discovery = { jwks_uri: keysUrl }
      assert.include(yield* Effect.flip(fetchKeys(oidc(issuer))), `as "${issuer.url}=${keysUrl}"`)
      assert.deepStrictEqual(host.requests, [])
      const { iss, keys } = yield* fetchKeys(oidc(issuer, { keysUrl, caFile: host.caFile }))
      assert.deepStrictEqual([iss, keys[0]!["kid"]], [issuer.url, host.keys[0]!.kid])
      assert.deepStrictEqual(host.requests, [{ path: "/keys", authorization: undefined }])
    }))

  it.effect("a server with an untrusted certificate receives no request", () =>
    Effect.gen(function*() {
      const [issuer, other] = [yield* start, yield* start]
      const untrusted = [
        oidc(issuer, { caFile: null }),
        oidc(issuer, { caFile: other.caFile }),
        kubernetes({ ...other, url: issuer.url })
      ]
      for (const one of untrusted) {
        const reason = yield* Effect.flip(fetchKeys(one))
        assert.include(reason, "certificate")
        assert.strictEqual(reason.includes("--oidc-ca-file"), one._tag === "Oidc", reason)
      }
      assert.deepStrictEqual(issuer.requests, [])
    }))

  it.effect.each<readonly [string, (response: ServerResponse) => void, string]>([
    ["a redirect", (response) => response.writeHead(302, { location: "/keys" }).end(), "HTTP status 302"],
    ["a web page", (response) => response.end("<html>"), "did not return the expected JSON document"],
    ["a response over 1 MiB", (response) => response.end(" ".repeat(2 ** 20 + 1)), "larger than 1048576 bytes"],
    ["another issuer's document", (response) => response.end(`{"issuer":"x","jwks_uri":""}`), "another issuer, \"x\""]
  ])("%s fails the download with that cause", ([, override, cause]) =>
    Effect.gen(function*() {
      const issuer = yield* start
      issuer.override = override
      assert.include(yield* Effect.flip(fetchKeys(oidc(issuer))), cause)
      assert.lengthOf(issuer.requests, 1)
    }))

  it.effect("an empty key set or an empty CA file fails the download", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      issuer.keys = []
      assert.include(yield* Effect.flip(fetchKeys(oidc(issuer))), "lists no signing key")
      writeFileSync(issuer.caFile, "\n")
      assert.include(yield* Effect.flip(fetchKeys(oidc(issuer))), "ca.crt is empty")
    }))

  it.effect("each download uses the node's current service-account token", () =>
    Effect.gen(function*() {
      const server = yield* start
      const download = fetchKeys(kubernetes(server))
      yield* download
      writeFileSync(join(dirname(server.caFile), "token"), "rotated")
      yield* download
      assert.strictEqual(server.requests.at(-1)!.authorization, "Bearer rotated")
    }))

  it.effect("a download from a silent server fails after five seconds", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      issuer.override = () => {}
      const download = yield* Effect.forkChild(Effect.flip(fetchKeys(oidc(issuer))))
      yield* TestClock.adjust("5 seconds")
      assert.strictEqual(yield* Fiber.join(download), "no response within 5 s")
    }))
})
