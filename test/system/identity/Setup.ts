/**
 * A cluster that trusts a real Kubernetes API server. The nodes download its keys with their own service account under
 * the default RBAC rules. A mock is the second issuer, for the events that the API server cannot produce.
 */
import { assert } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { copyFileSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../../src/net/ClusterKeyFile.ts"
import * as MockIssuer from "../../server/identity/MockIssuer.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { newSigningKey, startApiServer, type TokenOptions } from "../../support/servers/KubernetesApi.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until } from "../../support/Until.ts"
import { startCluster } from "./Cluster.ts"

const accountsOf = (mockIssuer: string) => `accounts:
  billing:
    permissions: ["acquire:billing/*"]
    identities:
      - { issuer: kubernetes, subjectPrefix: "system:serviceaccount:billing:" }
      - { issuer: "${mockIssuer}", subjectPrefix: "repo:acme/app:" }
`

/** Repeats a GET request until its status and body match, and returns them as one string. */
export const untilResponds = (
  { httpPort }: { readonly httpPort: number },
  path: string,
  pattern: RegExp,
  token = ""
) => {
  const get = Effect.tryPromise(async (signal) => {
    const headers = { authorization: `Bearer ${token}` }
    const response = await fetch(`http://127.0.0.1:${httpPort}${path}`, { headers, signal })
    return `${response.status} ${await response.text()}`
  })
  const attempt = Effect.filterOrFail(get, (text) => pattern.test(text), (text) => text)
  return until(`${path} matches ${pattern}`, Effect.tapError(attempt, () => Effect.sleep(250)), 120_000)
}

const make = Effect.gen(function*() {
  const [directory, signingKey, clusterKey] = [yield* tempDir, newSigningKey(), newKey(["127.0.0.1"])]
  /** Replaces a file atomically, as the kubelet does, and returns its path. */
  const write = (name: string, content: string): string => {
    writeFileSync(join(directory, "next"), content, { mode: 0o600 })
    renameSync(join(directory, "next"), join(directory, name))
    return join(directory, name)
  }
  const apiServer = yield* startApiServer(signingKey)
  const issue = (namespace: string, account: string, options?: TokenOptions) =>
    Effect.promise(() => apiServer.token(namespace, account, { expirationSeconds: 3_600, ...options }))
  const mock = yield* MockIssuer.start
  // Kubernetes mounts these two files into a node's pod.
  const renewNodeToken = Effect.map(issue("holdfast", "node"), (token) => write("token", token))
  yield* renewNodeToken
  copyFileSync(apiServer.caFile, join(directory, "ca.crt"))
  const clusterKeyFile = write("cluster.pem", format([clusterKey]))
  const cluster = yield* startCluster({
    clusterKeyFile,
    oidcIssuers: `kubernetes,${mock.url}`,
    oidcCaFile: mock.caFile,
    kubernetesApiUrl: apiServer.url,
    kubernetesCredentialsDir: directory
  })
  for (const node of cluster.nodes) yield* untilResponds(node, "/readyz", /^200/)
  const rpc = cluster.nodes.map(({ rpcPort }) => `127.0.0.1:${rpcPort}`).join()
  const asOperator = Effect.fnUntraced(function*(...args: ReadonlyArray<string>) {
    const env = { HOLDFAST_CLUSTER_KEY_FILE: clusterKeyFile, HOLDFAST_NODES: rpc }
    const { code, stderr, stdout } = yield* runToEnd(args, { env })
    assert.strictEqual(code, 0, stderr)
    return stdout + stderr
  })
  const applied = yield* asOperator("accounts", "apply", write("accounts.yaml", accountsOf(mock.url)))
  assert.include(applied, "Applied: 1 created, 0 changed, 0 removed.", "the accounts file is applied")
  const [observerKey] = /hfk_\S+/.exec(yield* asOperator("key", "new", "observer", "--allow", "look:*"))!
  const certificateFile = write("certificate.pem", clusterKey.certificate)
  return { apiServer, certificateFile, cluster, issue, mock, observerKey, renewNodeToken, rpc, signingKey, write }
})

export class Setup extends Context.Service<Setup, Effect.Success<typeof make>>()("test/identity/Setup") {
  static readonly layer = Layer.effect(Setup, make)
}
