/**
 * A real Kubernetes API server for tests, with its own etcd, on loopback. It validates and stores objects, enforces
 * RBAC and issues service-account tokens. No controller or kubelet runs, so it starts no pods.
 */
import { Effect } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { generateKeyPairSync, randomUUID } from "node:crypto"
import { once } from "node:events"
import { existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { request as httpsRequest } from "node:https"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"
import { freePorts } from "../../test/support/FreePorts.ts"

export interface Options {
  /** The `iss` claim of tokens. The default is the server's own URL, where it serves OIDC discovery. */
  readonly issuer?: string
  /** Private keys in PEM format. The first signs tokens, and all are published. The default is one new key. */
  readonly signingKeys?: ReadonlyArray<string>
}

export interface TokenOptions {
  /** The default is the API server's own audience. */
  readonly audience?: string
  /** At least 600, which is the default. */
  readonly expirationSeconds?: number
}

export interface ApiServer {
  readonly url: string
  readonly issuer: string
  /** The certificate that clients of the API server trust. */
  readonly caFile: string
  /** Administrator credentials for `kubectl` and `helm`. */
  readonly kubeconfig: string
  /** Sends a request as the administrator, and returns the JSON response. Rejects unless the status is 2xx. */
  readonly request: <A>(method: string, path: string, body?: object) => Promise<A>
  /** Issues a token for a service account. Creates the namespace and the account if they do not exist. */
  readonly token: (namespace: string, serviceAccount: string, options?: TokenOptions) => Promise<string>
  /** Restarts the API server at the same address, and keeps its objects. New tokens get the first key and issuer. */
  readonly restart: (signingKeys: ReadonlyArray<string>, issuers?: ReadonlyArray<string>) => Promise<void>
  /** Stops the API server until the next restart. */
  readonly interrupt: () => Promise<void>
  /** Stops both processes and deletes their files. */
  readonly stop: () => Promise<void>
}

/** The programs among these that are not on the PATH. */
export const missingPrograms = (programs: ReadonlyArray<string> = ["etcd", "kube-apiserver"]): ReadonlyArray<string> =>
  programs.filter((name) => !(process.env["PATH"] ?? "").split(delimiter).some((path) => existsSync(join(path, name))))

/** An RSA key, as most clusters use. Its tokens have the algorithm RS256. */
export const newSigningKey = (): string =>
  generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs8", format: "pem" }).toString()

const startTimeoutMillis = 180_000

const children = new Set<ChildProcess>()

process.on("exit", () => children.forEach((child) => child.kill("SIGKILL")))

const kill = async (child: ChildProcess): Promise<void> => {
  if (children.has(child) && child.kill("SIGKILL")) await once(child, "exit")
}

/** Starts a server, and waits until `probe` succeeds. On failure, the error includes the end of the server's log. */
const launch = async (
  directory: string,
  program: string,
  flags: ReadonlyArray<string>,
  probe: () => Promise<unknown>
): Promise<ChildProcess> => {
  const logFile = join(directory, `${program}.log`)
  const log = openSync(logFile, "w")
  const child = spawn(program, flags, { stdio: ["ignore", log, log] })
  await once(child, "spawn")
  children.add(child.once("exit", () => children.delete(child)))
  const deadline = performance.now() + startTimeoutMillis
  const poll = async (): Promise<ChildProcess> => {
    if (await probe().then(() => true, () => false)) return child
    if (children.has(child) && performance.now() < deadline) return await setTimeout(250).then(poll)
    await kill(child)
    throw new Error(`${program} did not start:\n${readFileSync(logFile, "utf8").slice(-2000)}`)
  }
  return await poll()
}

const startEtcd = (directory: string, clientUrl: string, peerUrl: string): Promise<ChildProcess> =>
  launch(directory, "etcd", [
    `--data-dir=${join(directory, "etcd")}`,
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=default=${peerUrl}`,
    "--unsafe-no-fsync"
  ], () => fetch(`${clientUrl}/health`))

const signingFlags = (directory: string, keys: ReadonlyArray<string>): ReadonlyArray<string> =>
  keys.flatMap((key, index) => {
    const file = join(directory, `signing-${index}.pem`)
    writeFileSync(file, key)
    return [`--service-account-key-file=${file}`, ...index === 0 ? [`--service-account-signing-key-file=${file}`] : []]
  })

const makeRequest =
  (url: string, caFile: string, token: string): ApiServer["request"] => async (method, path, body) => {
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

const makeToken = (request: ApiServer["request"]): ApiServer["token"] => async (namespace, account, options = {}) => {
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

const kubeconfigOf = (server: string, caFile: string, token: string): string =>
  JSON.stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "test", cluster: { server, "certificate-authority": caFile } }],
    users: [{ name: "test", user: { token } }],
    contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
    "current-context": "test"
  })

export const startApiServer = async (options: Options = {}): Promise<ApiServer> => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-apiserver-"))
  const [port, etcdPort, etcdPeerPort] = await Effect.runPromise(freePorts(3))
  const url = `https://127.0.0.1:${port}`
  const etcdUrl = `http://127.0.0.1:${etcdPort}`
  const { issuer = url, signingKeys = [newSigningKey()] } = options
  const adminToken = randomUUID()
  const caFile = join(directory, "apiserver.crt")
  const kubeconfig = join(directory, "kubeconfig")
  writeFileSync(join(directory, "tokens.csv"), `${adminToken},admin,admin,system:masters\n`)
  writeFileSync(kubeconfig, kubeconfigOf(url, caFile, adminToken), { mode: 0o600 })
  const request = makeRequest(url, caFile, adminToken)
  const start = (keys: ReadonlyArray<string>, issuers: ReadonlyArray<string> = [issuer]): Promise<ChildProcess> =>
    launch(directory, "kube-apiserver", [
      `--etcd-servers=${etcdUrl}`,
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
    ], () => request("GET", "/readyz"))
  const etcd = await startEtcd(directory, etcdUrl, `http://127.0.0.1:${etcdPeerPort}`)
  let server = await start(signingKeys).catch((error) => kill(etcd).then(() => Promise.reject(error)))
  const restart: ApiServer["restart"] = async (keys, issuers) => {
    await kill(server)
    server = await start(keys, issuers)
  }
  const stop = async (): Promise<void> => {
    await Promise.all([server, etcd].map(kill))
    rmSync(directory, { recursive: true, force: true })
  }
  return {
    url,
    issuer,
    caFile,
    kubeconfig,
    request,
    token: makeToken(request),
    restart,
    interrupt: () => kill(server),
    stop
  }
}
