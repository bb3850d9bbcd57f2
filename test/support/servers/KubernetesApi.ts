/**
 * A real Kubernetes API server for tests, with its own etcd, on loopback. It validates and stores objects, enforces
 * RBAC and issues service-account tokens. No controller or kubelet runs, so it starts no pods.
 */
import { Effect, Scope } from "effect"
import { generateKeyPairSync, randomUUID } from "node:crypto"
import { once } from "node:events"
import { readFileSync, writeFileSync } from "node:fs"
import { request as httpsRequest } from "node:https"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { freePorts } from "../FreePorts.ts"
import { serve } from "../Process.ts"
import { tempDir } from "../TempDir.ts"
import { startEtcd } from "./EtcdServer.ts"

export interface TokenOptions {
  /** The default is the API server's own audience. */
  readonly audience?: string
  /** At least 600, which is the default. */
  readonly expirationSeconds?: number
}

export interface ApiClient {
  /** The certificate that clients of the API server trust. */
  readonly caFile: string
  /** Administrator credentials for `kubectl` and `helm`. */
  readonly kubeconfig: string
  /** Sends a request as the administrator, and returns the JSON response. Rejects unless the status is 2xx. */
  readonly request: <A>(method: string, path: string, body?: object) => Promise<A>
  /** Issues a token for a service account. Creates the namespace and the account if they do not exist. */
  readonly token: (namespace: string, serviceAccount: string, options?: TokenOptions) => Promise<string>
}

/** An RSA key, as most clusters use. Its tokens have the algorithm RS256. */
export const newSigningKey = (): string =>
  generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs8", format: "pem" }).toString()

/** The first key signs tokens, and all are published. */
const signingFlags = (directory: string, keys: ReadonlyArray<string>): ReadonlyArray<string> =>
  keys.flatMap((key, index) => {
    const file = join(directory, `signing-${index}.pem`)
    writeFileSync(file, key)
    return [`--service-account-key-file=${file}`, ...index === 0 ? [`--service-account-signing-key-file=${file}`] : []]
  })

const makeRequest =
  (url: string, caFile: string, token: string): ApiClient["request"] => async (method, path, body) => {
    const payload = JSON.stringify(body) ?? ""
    // Node sets no length for the body of a DELETE.
    const length = Buffer.byteLength(payload)
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json", "content-length": length }
    const sent = httpsRequest(url + path, { method, headers, ca: readFileSync(caFile) })
    const [response] = await once(sent.end(payload), "response")
    const content = await text(response)
    if (response.statusCode >= 300) throw new Error(`${method} ${path}: ${response.statusCode} ${content}`)
    return response.headers["content-type"]?.includes("json") ? JSON.parse(content) : content
  }

const makeToken = (request: ApiClient["request"]): ApiClient["token"] => async (namespace, account, options = {}) => {
  const ensure = (collection: string, name: string) =>
    request("POST", collection, { metadata: { name } }).catch(() => request("GET", `${collection}/${name}`))
  const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`
  await ensure("/api/v1/namespaces", namespace)
  await ensure(accounts, account)
  const { audience, expirationSeconds = 600 } = options
  const spec = { audiences: audience === undefined ? [] : [audience], expirationSeconds }
  const { status } = await request<{ status: { token: string } }>("POST", `${accounts}/${account}/token`, { spec })
  return status.token
}

export const kubeconfigOf = (server: string, caFile: string, token: string): string =>
  JSON.stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "test", cluster: { server, "certificate-authority": caFile } }],
    users: [{ name: "test", user: { token } }],
    contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
    "current-context": "test"
  })

/** The client of a server that reads `tokens.csv` from this directory, and writes its certificate there. */
export const makeClient = (url: string, directory: string, adminToken = randomUUID()): ApiClient => {
  const [caFile, kubeconfig] = [join(directory, "apiserver.crt"), join(directory, "kubeconfig")]
  writeFileSync(join(directory, "tokens.csv"), `${adminToken},admin,admin,system:masters\n`)
  writeFileSync(kubeconfig, kubeconfigOf(url, caFile, adminToken), { mode: 0o600 })
  const request = makeRequest(url, caFile, adminToken)
  return { caFile, kubeconfig, request, token: makeToken(request) }
}

/** The issuer of the tokens is the server's URL, where it serves OIDC discovery. */
export const startApiServer = Effect.fnUntraced(function*(signingKey: string = newSigningKey()) {
  const [scope, directory, [port]] = [yield* Scope.Scope, yield* tempDir, yield* freePorts(1)]
  const [url, etcd] = [`https://127.0.0.1:${port}`, yield* startEtcd()]
  const client = makeClient(url, directory)
  const isReady = Effect.tryPromise(() => client.request("GET", "/readyz")).pipe(Effect.as(true), Effect.delay(250))
  const start = (keys: ReadonlyArray<string>, issuers: ReadonlyArray<string>) => {
    const flags = [
      `--etcd-servers=http://${etcd}`,
      "--bind-address=127.0.0.1",
      "--advertise-address=127.0.0.1",
      `--secure-port=${port}`,
      // The default reconciler rejects a loopback address.
      "--endpoint-reconciler-type=none",
      "--service-cluster-ip-range=10.96.0.0/16",
      `--cert-dir=${directory}`,
      `--token-auth-file=${join(directory, "tokens.csv")}`,
      "--authorization-mode=RBAC",
      ...issuers.map((name) => `--service-account-issuer=${name}`),
      ...signingFlags(directory, keys)
    ]
    return Scope.provide(serve("kube-apiserver", flags, isReady, { stopSignal: "SIGKILL" }), scope)
  }
  let server = yield* start([signingKey], [url])
  const stop = Effect.suspend(() => Effect.andThen(server.kill("SIGKILL"), server.ended))
  return {
    ...client,
    url,
    /** Stops the server until the next restart. */
    stop,
    /** Restarts the server at the same address, and keeps its objects. New tokens get the first key and issuer. */
    restart: Effect.fnUntraced(function*(keys: ReadonlyArray<string>, issuers: ReadonlyArray<string>) {
      yield* stop
      server = yield* start(keys, issuers)
    })
  }
})
