/**
 * Downloads an issuer's signing keys over verified TLS. The client contacts only the hosts in the node's settings. It
 * never follows a redirect, a URL in a token, or a URL that points to another host.
 */
import { Data, Effect, Schema } from "effect"
import { calculateJwkThumbprint } from "jose"
import { Buffer } from "node:buffer"
import { get, type RequestOptions as HttpsOptions } from "node:https"
import { isIP } from "node:net"
import { join } from "node:path"
import { getCACertificates } from "node:tls"
import type { Issuer } from "../../config/IdentitySettings.ts"
import { readTextFile } from "../../config/TextFile.ts"
import { resolveHost } from "../../net/HostNames.ts"
import * as Tls from "../../net/Tls.ts"
import { agentFor, hostOf, proxyFor } from "./HttpsProxy.ts"

/** A JSON Web Key (RFC 7517). */
const Jwk = Schema.Record(Schema.String, Schema.Unknown)

/** The thumbprint (RFC 7638) identifies a key regardless of the order of its members, its ID and its certificate. */
const PublishedKey = Schema.Struct({ thumbprint: Schema.String, jwk: Jwk })

export const PublishedKeys = Schema.Struct({
  /** The `iss` claim of the tokens that the issuer currently issues. */
  iss: Schema.String,
  keys: Schema.Array(PublishedKey)
})
export type PublishedKeys = typeof PublishedKeys.Type

const timeoutMillis = 5_000
const responseBytesMax = 1024 * 1024

const Discovery = Schema.Struct({ issuer: Schema.String, jwks_uri: Schema.String })
const KeySet = Schema.Struct({ keys: Schema.Array(Jwk) })

const discoveryPath = "/.well-known/openid-configuration"

/**
 * Downloads an issuer's signing keys, or fails with a message. Credential files are read again for each download,
 * because Kubernetes rotates them.
 */
export const fetchKeys = (issuer: Issuer): Effect.Effect<PublishedKeys, string> =>
  Effect.timeoutOrElse(issuer._tag === "Kubernetes" ? fromKubernetes(issuer) : fromOidc(issuer), {
    duration: timeoutMillis,
    orElse: () => Effect.fail(`no response within ${timeoutMillis / 1_000} s`)
  })

/**
 * Downloads the discovery document and the signing keys directly from the Kubernetes API server. The issuer URL and
 * `jwks_uri` in the discovery document are not followed. They often name hosts that a pod cannot reach, and the node's
 * own token must not be sent to those hosts. The API server is inside the cluster, so no proxy is used.
 */
const fromKubernetes = Effect.fnUntraced(
  function*({ apiUrl, credentialsDir }: Extract<Issuer, { _tag: "Kubernetes" }>) {
    const ca = yield* readText(join(credentialsDir, "ca.crt"))
    const bearer = (yield* readText(join(credentialsDir, "token"))).trim()
    const { issuer } = yield* getJson(below(apiUrl, discoveryPath), Discovery, { ca, bearer })
    return { iss: issuer, keys: yield* getKeys(below(apiUrl, "/openid/v1/jwks"), { ca, bearer }) }
  }
)

const fromOidc = Effect.fnUntraced(function*(issuer: Extract<Issuer, { _tag: "Oidc" }>) {
  const { caFile, keysUrl, name, trustsDefaultCas } = issuer
  const cas = caFile === null ? [] : [yield* readText(caFile), ...trustsDefaultCas ? getCACertificates("default") : []]
  const caHint = "; specify the issuer's CA with --oidc-ca-file"
  const options = { caHint, usesProxy: true, ...cas.length > 0 && { ca: cas.join("\n") } }
  return { iss: name, keys: yield* getKeys(keysUrl ?? (yield* discoverKeysUrl(name, options)), options) }
})

const discoverKeysUrl = Effect.fnUntraced(function*(name: string, options: RequestOptions) {
  const { issuer, jwks_uri: keysUrl } = yield* getJson(below(name, discoveryPath), Discovery, options)
  if (issuer !== name) return yield* Effect.fail(`its discovery document names another issuer, ${quoted(issuer)}`)
  if (URL.parse(keysUrl)?.origin === new URL(name).origin) return keysUrl
  return yield* Effect.fail(
    `its keys are on another host. To trust that host, write the issuer in oidcIssuers as ${
      quoted(`${name}=${keysUrl}`)
    }`
  )
})

/**
 * Downloads a key set. An empty set is treated as a failed download, so that a faulty response does not invalidate
 * every token. Keys of an unknown type are ignored (RFC 7517 §5).
 */
const getKeys = (url: string, options: RequestOptions): Effect.Effect<PublishedKeys["keys"], string> =>
  getJson(url, KeySet, options).pipe(
    Effect.map(({ keys }) => keys.filter(({ use = "sig" }) => use === "sig")),
    Effect.flatMap(
      Effect.forEach((jwk) =>
        Effect.promise(() => calculateJwkThumbprint(jwk).then((thumbprint) => [{ thumbprint, jwk }], () => []))
      )
    ),
    Effect.map((keys) => keys.flat()),
    Effect.filterOrFail((keys) => keys.length > 0, () => `${url} lists no signing key`)
  )

class InvalidResponse extends Data.TaggedError("InvalidResponse")<{ readonly message: string }> {}

interface RequestOptions {
  /** The trusted CA certificates, in PEM format. Defaults to the trust store of Node.js. */
  readonly ca?: string
  /** Appended to the error if the server's certificate has no trusted CA. */
  readonly caHint?: string
  readonly bearer?: string
  readonly usesProxy?: boolean
}

const isUntrusted = (error: Error): boolean =>
  "code" in error && /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|CERT_SIGNATURE/.test(String(error.code))

const getJson = <A>(url: string, schema: Schema.Codec<A>, options: RequestOptions): Effect.Effect<A, string> =>
  download(new URL(url), options).pipe(
    Effect.scoped,
    Effect.mapError((error) => `${url}: ${error.message}${isUntrusted(error) ? options.caHint ?? "" : ""}`),
    Effect.flatMap((text) =>
      Effect.mapError(
        Schema.decodeEffect(Schema.fromJsonString(schema))(text),
        () => `${url} did not return the expected JSON document`
      )
    )
  )

const download = Effect.fnUntraced(function*(url: URL, { bearer, ca, usesProxy = false }: RequestOptions) {
  // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot disable verification.
  const verification = { rejectUnauthorized: true, ...ca !== undefined && { ca, allowPartialTrustChain: true } }
  const proxy = usesProxy ? yield* proxyFor(url) : null
  if (proxy !== null) {
    return yield* Effect.mapError(
      getText(url, { ...verification, agent: yield* agentFor(proxy) }, bearer),
      (error) => Object.assign(error, { message: `through the proxy ${proxy.host} (HTTPS_PROXY): ${error.message}` })
    )
  }
  const host = hostOf(url)
  const to = yield* resolveHost({ host, port: Number(url.port || 443) })
  const tls = yield* Effect.acquireRelease(
    Tls.dial({ ...to, ...verification, ...isIP(host) === 0 && { servername: host } }, () => null),
    (socket) => Effect.sync(() => socket.destroy()),
    { interruptible: true }
  )
  return yield* getText(url, { defaultPort: 443, createConnection: () => tls }, bearer)
})

const getText = (url: URL, connection: HttpsOptions, bearer: string | undefined): Effect.Effect<string, Error> =>
  Effect.callback((resume) => {
    const fail = (error: Error) => resume(Effect.fail(error))
    // Without `Accept`: the Kubernetes API server responds with 406 unless the header names its exact media type.
    const headers = { "user-agent": "holdfast", ...bearer !== undefined && { authorization: `Bearer ${bearer}` } }
    try {
      get(url, { ...connection, headers }, (response) => {
        const chunks: Array<Buffer> = []
        let bytes = 0
        response.on("error", fail).on("end", () => resume(Effect.succeed(Buffer.concat(chunks).toString())))
        if (response.statusCode !== 200) {
          return fail(new InvalidResponse({ message: `HTTP status ${response.statusCode}` }))
        }
        response.on("data", (chunk: Buffer) => {
          bytes += chunk.length
          if (bytes <= responseBytesMax) chunks.push(chunk)
          else fail(new InvalidResponse({ message: `the response is larger than ${responseBytesMax} bytes` }))
        })
      }).on("error", fail)
    } catch (error) {
      // The token file contains a character that is invalid in a header.
      fail(error as Error)
    }
  })

/**
 * Reads a CA or token file. An empty file is an error: with an empty CA, TLS would fall back to the trust store of
 * Node.js.
 */
const readText = (path: string): Effect.Effect<string, string> =>
  readTextFile(path).pipe(
    Effect.mapError((why) => `${path} ${why}`),
    Effect.filterOrFail((text) => text.trim() !== "", () => `${path} is empty`)
  )

const below = (base: string, path: string): string => base.replace(/\/$/, "") + path

/** Quotes and truncates untrusted text for use in a message. */
export const quoted = (text: string): string => JSON.stringify(text.slice(0, 300))
