/** The verification of identity tokens against an issuer on loopback. TestClock controls all time. */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import { createPublicKey, createSecretKey, generateKeyPairSync, sign } from "node:crypto"
import { readFileSync, writeFileSync } from "node:fs"
import type { ServerResponse } from "node:http"
import { dirname, join } from "node:path"
import { getCACertificates, setDefaultCACertificates } from "node:tls"
import { isIdentityToken } from "../../../src/access/IdentityTokenFormat.ts"
import type { Issuer } from "../../../src/config/IdentitySettings.ts"
import { fetchKeys } from "../../../src/server/identity/IssuerClient.ts"
import type { TextFile } from "../../../src/server/identity/IssuerKeysFile.ts"
import * as JwtVerifier from "../../../src/server/identity/JwtVerifier.ts"
import * as MockIssuer from "./MockIssuer.ts"

const oidc = ({ caFile, url }: MockIssuer.MockIssuer, more: object = {}): Issuer => ({
  _tag: "Oidc",
  name: url,
  keysUrl: null,
  caFile,
  trustsDefaultCas: false,
  ...more
})

const kubernetes = ({ caFile, url }: MockIssuer.MockIssuer): Issuer => ({
  _tag: "Kubernetes",
  name: "kubernetes",
  apiUrl: url,
  credentialsDir: dirname(caFile)
})

const noFile: TextFile = { read: Effect.succeed(null), replace: () => Effect.void }

const make = (issuers: ReadonlyArray<Issuer>, file = noFile) =>
  JwtVerifier.make({ issuers, audiences: ["holdfast"], algorithms: ["ES256"], keysAgeMillisMax: 3_600_000 }, file)
    .pipe(Effect.provide(Logger.layer([])))

const verifierOf = (...issuers: ReadonlyArray<Issuer>) => verifierWith(noFile, issuers)

/** Returns a function that describes the result of a verification. */
const verifierWith = (file: TextFile, issuers: ReadonlyArray<Issuer>) =>
  make(issuers, file).pipe(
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
      const valid = [{}, { aud: ["other", "holdfast"] }, { nbf: now + 60 }, { groups: "x".repeat(12_000) }]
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
    ["more than 16,384 bytes", { padding: "x".repeat(12_300) }, "is longer than 16384 bytes"]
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
      assert.include(yield* verify(elsewhere.sign({ iss: "kubernetes" })), "Foreign")
      assert.deepStrictEqual(server.requests, [
        { path: "/.well-known/openid-configuration", authorization: "Bearer node-token" },
        { path: "/openid/v1/jwks", authorization: "Bearer node-token" }
      ])
      assert.deepStrictEqual(elsewhere.requests, [])
    }))

  it.effect("a configured issuer URL takes precedence over an API server that has the same URL", () =>
    Effect.gen(function*() {
      const [server, managed] = [yield* start, yield* start]
      server.discovery = { issuer: managed.url, jwks_uri: `${managed.url}/keys` }
      const verify = yield* verifierOf(kubernetes(server), oidc(managed))
      assert.strictEqual(
        yield* verify(server.sign({ sub: "system:serviceaccount:a:b" })),
        "Verified: kubernetes system:serviceaccount:a:b"
      )
      assert.strictEqual(yield* verify(managed.sign()), `Verified: ${managed.url} worker`)
    }))

  it.effect("verification fails with a retryable error if the API server has not yet supplied any keys", () =>
    Effect.gen(function*() {
      const server = yield* start
      server.override = (response) => response.writeHead(403).end()
      const verify = yield* verifierOf(kubernetes(server))
      assert.include(yield* verify(server.sign()), "Overloaded")
    }))

  it.effect("a proxy's token without a key ID is ignored, and causes no download from the API server", () =>
    Effect.gen(function*() {
      const [server, proxy] = [yield* start, yield* start]
      const verify = yield* verifierOf(kubernetes(server))
      assert.include(yield* verify(server.sign()), "Verified")
      yield* TestClock.adjust("10 seconds")
      assert.include(yield* verify(proxy.sign({}, { ...proxy.keys[0]!, kid: undefined as never })), "Foreign")
      assert.lengthOf(server.requests, 2)
    }))
})

describe("Valid variations", () => {
  it.effect("a key ID that several keys share selects the key that signed the token", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 })
      issuer.keys = [rsa, MockIssuer.newKeyPair(), MockIssuer.newKeyPair()].map((key) => ({ ...key, kid: "shared" }))
      const verify = yield* verifierOf(oidc(issuer))
      assert.include(yield* verify(issuer.sign({}, issuer.keys[2])), "Verified")
    }))

  it.effect.each([`{ "alg": "ES256" }`, `\n{\r\n\t"alg":"ES256"}`])(
    "a token with the header %j is accepted",
    (header) =>
      Effect.gen(function*() {
        const issuer = yield* start
        const signed = `${Buffer.from(header).toString("base64url")}.${(yield* issuer.sign()).split(".")[1]}`
        const signature = sign("sha256", Buffer.from(signed), {
          key: issuer.keys[0]!.privateKey,
          dsaEncoding: "ieee-p1363"
        })
        const token = `${signed}.${signature.toString("base64url")}`
        assert.deepStrictEqual([isIdentityToken(token), isIdentityToken("www.example.com")], [true, false])
        assert.include(yield* (yield* verifierOf(oidc(issuer)))(Effect.succeed(token)), "Verified")
      })
  )

  it.effect("only the types of token that grant no access are rejected", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      const verify = yield* verifierOf(oidc(issuer))
      const withType = (typ: string) => verify(issuer.sign({}, issuer.keys[0], { typ }))
      for (const typ of ["JWT", "at+jwt", "JOSE", "Bearer"]) assert.include(yield* withType(typ), "Verified")
      for (const typ of ["logout+jwt", "application/SecEvent+JWT"]) {
        assert.include(yield* withType(typ), "which grants no access")
      }
    }))
})

describe("Events at the issuer", () => {
  it.effect("a key that is published in another order and with a new certificate is not withdrawn", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      const { verify } = yield* make([oidc(issuer)])
      const before = yield* Effect.flatMap(issuer.sign(), verify)
      issuer.publish = (jwk) => Object.fromEntries(Object.entries({ ...jwk, x5c: ["renewed"] }).toReversed())
      issuer.keys = [MockIssuer.newKeyPair(), ...issuer.keys]
      yield* TestClock.adjust("10 seconds")
      assert.strictEqual((yield* Effect.flatMap(issuer.sign(), verify))._tag, "Verified")
      assert.deepNestedInclude(before, { "signingKey.isWithdrawn": false })
    }))

  it.effect("a new key that has the ID of the previous key is found at its first use", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      const verify = yield* verifierOf(oidc(issuer))
      const old = Effect.succeed(yield* issuer.sign())
      assert.include(yield* verify(old), "Verified")
      issuer.keys = [{ ...MockIssuer.newKeyPair(), kid: issuer.keys[0]!.kid }]
      yield* TestClock.adjust("10 seconds")
      assert.include(yield* verify(issuer.sign()), "Verified")
      assert.include(yield* verify(old), "has an invalid signature")
    }))

  it.effect("a node that restarts during an outage uses the saved keys, unless their source has changed", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      const text = Deferred.makeUnsafe<string>()
      const file = { ...noFile, replace: (saved: string) => Effect.asVoid(Deferred.succeed(text, saved)) }
      yield* Effect.scoped(Effect.andThen(make([oidc(issuer)], file), Deferred.await(text)))
      issuer.override = (response) => response.writeHead(503).end()
      const restart = (more: object) => verifierWith({ ...noFile, read: Deferred.await(text) }, [oidc(issuer, more)])
      assert.include(yield* (yield* restart({}))(issuer.sign()), "Verified")
      assert.include(yield* (yield* restart({ keysUrl: `${issuer.url}/other` }))(issuer.sign()), "Overloaded")
    }))

  it.effect("while Kubernetes changes its issuer URL, its signature decides which tokens are accepted", () =>
    Effect.gen(function*() {
      const [server, other] = [yield* start, yield* start]
      const verify = yield* verifierOf(kubernetes(server), oidc(other))
      const [iss, sub] = ["https://other.example.com", "system:serviceaccount:billing:worker"]
      assert.strictEqual(yield* verify(server.sign({ iss, sub })), `Verified: kubernetes ${sub}`)
      assert.include(yield* verify(server.sign({ iss, aud: "vault" })), "is for another audience")
      assert.include(
        yield* verify(other.sign({ iss, sub }, { ...other.keys[0]!, kid: server.keys[0]!.kid })),
        "Foreign"
      )
      assert.match(yield* verify(server.sign({ iss: other.url })), /^(Rejected|Overloaded)/)
      server.keys = [MockIssuer.newKeyPair(), ...server.keys]
      yield* TestClock.adjust("10 seconds")
      assert.strictEqual(yield* verify(server.sign({ iss, sub })), `Verified: kubernetes ${sub}`)
    }))
})

describe("Key download", () => {
  it.effect("a CA file that serves one of several issuers does not replace the default CAs for the others", () =>
    Effect.gen(function*() {
      const [internal, external] = [yield* start, yield* start]
      yield* Effect.acquireRelease(
        Effect.sync(getCACertificates),
        (cas) => Effect.sync(() => setDefaultCACertificates(cas))
      )
      setDefaultCACertificates([readFileSync(external.caFile, "utf8")])
      const { caFile } = internal
      for (const issuer of [internal, external]) yield* fetchKeys(oidc(issuer, { caFile, trustsDefaultCas: true }))
      assert.include(yield* Effect.flip(fetchKeys(oidc(external, { caFile }))), "certificate")
    }))

  it.effect("a key of an unknown type is ignored", () =>
    Effect.gen(function*() {
      const issuer = yield* start
      issuer.keys = [{ ...MockIssuer.newKeyPair(), kid: "future" }, ...issuer.keys]
      issuer.publish = (jwk) => jwk["kid"] === "future" ? { kty: "future" } : jwk
      assert.lengthOf((yield* fetchKeys(oidc(issuer))).keys, 1)
    }))

  it.effect("keys on another host are downloaded only if the settings name that host", () =>
    Effect.gen(function*() {
      const [issuer, host] = [yield* start, yield* start]
      const keysUrl = `${host.url}/keys`
      issuer.discovery = { jwks_uri: keysUrl }
      assert.include(yield* Effect.flip(fetchKeys(oidc(issuer))), `as "${issuer.url}=${keysUrl}"`)
      assert.deepStrictEqual(host.requests, [])
      const { iss, keys } = yield* fetchKeys(oidc(issuer, { keysUrl, caFile: host.caFile }))
      assert.deepStrictEqual([iss, keys[0]!.jwk["kid"]], [issuer.url, host.keys[0]!.kid])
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
