/** An OIDC issuer on loopback. It serves its discovery document and keys over HTTPS, and signs tokens. */
import { Clock, Effect, type Scope } from "effect"
import { type JWTHeaderParameters, type JWTPayload, SignJWT } from "jose"
import { createPublicKey, generateKeyPairSync, type KeyObject, randomUUID } from "node:crypto"
import { writeFileSync } from "node:fs"
import type { IncomingMessage, ServerResponse } from "node:http"
import { createServer } from "node:https"
import { join } from "node:path"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { listen } from "../../support/Listener.ts"
import { tempDir } from "../../support/TempDir.ts"

export interface KeyPair {
  readonly kid: string
  readonly privateKey: KeyObject
}

export const newKeyPair = (): KeyPair => ({
  kid: randomUUID(),
  privateKey: generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey
})

export interface MockIssuer {
  readonly url: string
  /** The server's certificate. Its directory also has a file `token`, so it can serve as `kubernetesCredentialsDir`. */
  readonly caFile: string
  readonly requests: Array<{ readonly path: string; readonly authorization: string | undefined }>
  /** The published keys. The first one signs tokens. */
  keys: ReadonlyArray<KeyPair>
  /** Changes how a key is published. */
  publish: (jwk: Readonly<Record<string, unknown>>) => object
  /** Replaces fields of the discovery document. */
  discovery: Readonly<Record<string, string>>
  /** If set, handles every request instead. */
  override: ((response: ServerResponse) => void) | null
  /** By default, the token has the subject `worker` and the audience `holdfast`, and expires in an hour. */
  readonly sign: (
    claims?: Readonly<Record<string, unknown>>,
    key?: KeyPair,
    header?: Partial<JWTHeaderParameters>
  ) => Effect.Effect<string>
}

const respond = (issuer: MockIssuer, { headers, url: path = "" }: IncomingMessage, response: ServerResponse): void => {
  issuer.requests.push({ path, authorization: headers.authorization })
  if (issuer.override !== null) return issuer.override(response)
  const keys = issuer.keys.map(({ kid, privateKey }) =>
    issuer.publish({ ...createPublicKey(privateKey).export({ format: "jwk" }), kid })
  )
  const discovery = { issuer: issuer.url, jwks_uri: `${issuer.url}/keys`, ...issuer.discovery }
  response.end(JSON.stringify(path === "/.well-known/openid-configuration" ? discovery : { keys }))
}

/** Serves until the scope closes. */
export const start: Effect.Effect<MockIssuer, never, Scope.Scope> = Effect.gen(function*() {
  const { certificate, privateKey } = newKey(["127.0.0.1"])
  const files = yield* tempDir
  writeFileSync(join(files, "ca.crt"), certificate)
  writeFileSync(join(files, "token"), "node-token\n")
  const server = createServer({ cert: certificate, key: privateKey })
  const { port } = yield* listen(server)
  const issuer: MockIssuer = {
    url: `https://127.0.0.1:${port}`,
    caFile: join(files, "ca.crt"),
    requests: [],
    keys: [newKeyPair()],
    publish: (jwk) => jwk,
    discovery: {},
    override: null,
    sign: (claims = {}, key = issuer.keys[0]!, header = {}) =>
      Effect.flatMap(Clock.currentTimeMillis, (now) => {
        const payload = { iss: issuer.url, sub: "worker", aud: "holdfast", exp: now / 1_000 + 3_600, ...claims }
        const jwt = new SignJWT(payload as JWTPayload).setProtectedHeader({ alg: "ES256", kid: key.kid, ...header })
        return Effect.promise(() => jwt.sign(key.privateKey))
      })
  }
  server.on("request", (request, response) => respond(issuer, request, response))
  return issuer
})
