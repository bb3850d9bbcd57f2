/**
 * Checks workload identity against a real Kubernetes API server: `npm run check -- identity`. The nodes download its
 * keys with their own service account under the default RBAC rules. A mock is the second issuer, for the events that
 * the API server cannot produce. Holders and waiters of both issuers run through every event.
 *
 * It needs kube-apiserver, etcd, etcdctl and redis-cli, and exits with 77 without them.
 */
import { Effect, Exit, Scope } from "effect"
import { type ChildProcess, execFile } from "node:child_process"
import { copyFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../src/net/ClusterKeyFile.ts"
import * as MockIssuer from "../../test/server/identity/MockIssuer.ts"
import { optionsOf } from "../CommandLine.ts"
import { missingPrograms, newSigningKey, startApiServer } from "../kubernetes/ApiServer.ts"
import { startCluster } from "./Cluster.ts"

optionsOf("npm run check -- identity", {})

const missing = missingPrograms(["kube-apiserver", "etcd", "etcdctl", "redis-cli"])
if (missing.length > 0) {
  console.log(`This check needs ${missing.join(" and ")}:`)
  console.log("apt-get install etcd-server etcd-client redis-tools; micromamba install kubernetes-server")
  process.exit(77)
}

const directory = mkdtempSync(join(tmpdir(), "holdfast-identity-"))
process.on("exit", () => rmSync(directory, { recursive: true, force: true }))
// The exit handlers stop the child processes, and a signal would skip them.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1))

/** Replaces a file atomically, as the kubelet does, and returns its path. */
const write = (name: string, content: string): string => {
  writeFileSync(join(directory, "next"), content, { mode: 0o600 })
  renameSync(join(directory, "next"), join(directory, name))
  return join(directory, name)
}

const children: Array<ChildProcess> = []
process.on("exit", () => children.forEach((child) => child.kill("SIGKILL")))

/** Starts a program with only these variables. `done` resolves to its output and exit code. */
const launch = (program: string, args: ReadonlyArray<string>, variables: NodeJS.ProcessEnv = {}) => {
  const { promise: done, resolve } = Promise.withResolvers<string>()
  const options = { env: { PATH: process.env["PATH"], ...variables }, timeout: 1_800_000 }
  const child = execFile(program, args, options, (error, stdout, stderr) => {
    resolve(`${stdout}${stderr}exit ${error === null ? 0 : error.code ?? error.signal}`)
  })
  children.push(child)
  return { child, done }
}

const fail = (what: string, details: string): never => {
  console.log(`FAILED ${what}\n${details}\n\nThe nodes' log:`)
  for (const entry of cluster.log.slice(-30)) console.log(JSON.stringify(entry))
  return process.exit(1)
}

/** Reports whether the output matches, and ends the check if it does not. */
const expect = (what: string, output: string, pattern: RegExp): void =>
  pattern.test(output) ? console.log(`ok     ${what}`) : fail(what, `expected ${pattern}, got:\n${output}`)

/** Repeats `probe` until its output matches, or for two minutes. Returns the last output. */
const until = async (
  pattern: RegExp,
  probe: () => Promise<string>,
  end = performance.now() + 120_000
): Promise<string> => {
  const output = await probe()
  return pattern.test(output) || performance.now() > end
    ? output
    : setTimeout(250).then(() => until(pattern, probe, end))
}

const [oldKey, rotatedKey] = [newSigningKey(), newSigningKey()]
const apiServer = await startApiServer({ signingKeys: [oldKey] })
const mockScope = Scope.makeUnsafe()
const mock = await Effect.runPromise(Scope.provide(MockIssuer.start, mockScope))
const mockToken = (sub = "repo:acme/app:main") => Effect.runPromise(mock.sign({ sub, exp: Date.now() / 1_000 + 7_200 }))
const tokenOf = (account: string, expirationSeconds = 3_600) =>
  apiServer.token("billing", account, { audience: "holdfast", expirationSeconds })

// The files that Kubernetes mounts into a node's pod.
mkdirSync(join(directory, "node"))
copyFileSync(apiServer.caFile, join(directory, "node/ca.crt"))
const renewNodeToken = async () =>
  write("node/token", await apiServer.token("holdfast", "node", { expirationSeconds: 3_600 }))
await renewNodeToken()

const clusterKey = newKey(["127.0.0.1"])
const clusterKeyFile = write("cluster.pem", format([clusterKey]))
const certificateFile = write("certificate.pem", clusterKey.certificate)
const cluster = await startCluster(directory, {
  clusterKeyFile,
  oidcIssuers: `kubernetes,${mock.url}`,
  oidcCaFile: mock.caFile,
  kubernetesApiUrl: apiServer.url,
  kubernetesCredentialsDir: join(directory, "node")
})
const { etcdPort, httpPort, redisPort } = cluster.nodes[0]!
const rpc = cluster.nodes.map(({ rpcPort }) => `127.0.0.1:${rpcPort}`).join()

const holdfast = (variables: NodeJS.ProcessEnv, ...args: ReadonlyArray<string>) =>
  launch(process.execPath, [join(import.meta.dirname, "../../src/cli/main.ts"), ...args], {
    HOLDFAST_NODES: rpc,
    ...variables
  })

const get = async (port: number, path: string, token: string): Promise<string> => {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers: { authorization: `Bearer ${token}` } })
  return `${response.status} ${await response.text()}`
}

/** Checks every node's response to a token. A node responds with 429 until it may download the keys again. */
const expectOfAll = async (what: string, token: string, pattern: RegExp): Promise<void> => {
  const responses = await Promise.all(
    cluster.nodes.map((node) => until(/^(?!429|503)/, () => get(node.httpPort, "/access/whoami", token)))
  )
  expect(what, responses.find((response) => !pattern.test(response)) ?? responses[0]!, pattern)
}

const subject = "system:serviceaccount:billing:worker"
const accepted = new RegExp(`^200 .*"account":"billing".*"issuer":"kubernetes","subject":"${subject}"`)
const accountsFile = write(
  "accounts.yaml",
  `accounts:
  billing:
    permissions: ["acquire:billing/*"]
    identities:
      - { issuer: kubernetes, subjectPrefix: "system:serviceaccount:billing:" }
      - { issuer: "${mock.url}", subjectPrefix: "repo:acme/app:" }
`
)
const readiness = (at: number) => get(cluster.nodes[at]!.httpPort, "/readyz", "").catch(String)
const awaitReady = async (at: number): Promise<void> => {
  const response = await until(/^200/, () => readiness(at))
  if (!response.startsWith("200")) fail(`node ${at} becomes ready`, response)
}
await Promise.all([0, 1, 2].map(awaitReady))
const applied = await holdfast({ HOLDFAST_CLUSTER_KEY_FILE: clusterKeyFile }, "accounts", "apply", accountsFile).done
expect("the accounts file is applied", applied, /Applied: 1 created, 0 changed, 0 removed\.\nexit 0$/)

const [first, unusedOld] = [await tokenOf("worker"), await tokenOf("worker", 7_200)]
const pod = { HOLDFAST_KEY_FILE: write("token", first), HOLDFAST_CA_FILE: certificateFile }
await expectOfAll("every node maps a service-account token to its account", first, accepted)
const forApiServer = await apiServer.token("billing", "worker")
await expectOfAll("a token for the API server's audience is rejected", forApiServer, /^401 .*is for another audience/)
const ofOtherNamespace = await apiServer.token("billing-test", "worker", { audience: "holdfast" })
await expectOfAll(
  "a service account of another namespace is rejected",
  ofOtherNamespace,
  /^401 .*is not mapped to an account/
)

const program = launch(process.execPath, [join(import.meta.dirname, "program.ts"), rpc, "billing/a", "payroll"], pod)
expect(
  "a program with only a token and the cluster's certificate takes one lock and is denied another",
  await program.done,
  /^acquired Forbidden\n[^]*exit 0$/
)
const denial = cluster.log.find(({ outcome }) => outcome === "Forbidden")
expect("the audit log names the subject", JSON.stringify(denial), new RegExp(`"subject":"${subject}"`))

const redisSet = (lock: string) =>
  launch("redis-cli", [
    "--tls",
    "--cacert",
    certificateFile,
    "-p",
    `${redisPort}`,
    "SET",
    lock,
    "v",
    "NX",
    "PX",
    "9000"
  ], { REDISCLI_AUTH: first }).done
expect(
  "redis-cli takes one lock and is denied another",
  await redisSet("billing/b") + await redisSet("payroll"),
  /^OK\n.*NOPERM/
)

const etcdLock = (lock: string) =>
  launch(
    "etcdctl",
    [`--endpoints=https://127.0.0.1:${etcdPort}`, "--dial-timeout=60s", "lock", lock, "echo", "locked"],
    {
      ETCDCTL_API: "3",
      ETCDCTL_CACERT: certificateFile,
      ETCDCTL_USER: `any:${first}`
    }
  ).done
expect(
  "etcdctl takes one lock and is denied another",
  await etcdLock("billing/c") + await etcdLock("payroll"),
  /^locked\n[^]*PermissionDenied/
)

const ci = { ...pod, HOLDFAST_KEY_FILE: write("ci-token", await mockToken()) }
const created = await holdfast(
  { HOLDFAST_CLUSTER_KEY_FILE: clusterKeyFile },
  "key",
  "new",
  "observer",
  "--allow",
  "look:*"
)
  .done
const observerKey = /hfk_\S+/.exec(created)?.[0] ?? fail("an access key is created", created)

interface LockState {
  readonly holders: ReadonlyArray<{ readonly token: number; readonly heldMs: number; readonly expiresInMs: number }>
  readonly queue: ReadonlyArray<{ readonly waitedMs: number }>
}

const stateOf = async (lock: string, waiters: number): Promise<LockState & { readonly at: number }> => {
  const pattern = new RegExp(`^200 (?=.*"holders":\\[\\{)(.*?"position"){${waiters}}`)
  const path = `/v1/locks/${encodeURIComponent(lock)}/explain`
  const response = await until(pattern, () => get(httpPort, path, observerKey).catch(String))
  if (!pattern.test(response)) fail(`${lock} has a holder and ${waiters} waiters`, response)
  return { ...JSON.parse(response.slice("200 ".length)), at: performance.now() }
}

/** Starts a command that holds the lock until its input ends, and a waiter over RPC and over HTTP. */
const contend = async (lock: string, variables: NodeJS.ProcessEnv) => {
  const holder = holdfast(variables, "run", lock, "--ttl", "30s", "--", "cat")
  await stateOf(lock, 0)
  const urls = cluster.nodes.map((node) => `https://127.0.0.1:${node.httpPort}`).join()
  const waiters = [rpc, urls].map((nodes) =>
    launch(process.execPath, [join(import.meta.dirname, "program.ts"), nodes, lock], variables)
  )
  return { lock, holder, waiters, state: await stateOf(lock, 2) }
}

const contests = await Promise.all([contend("billing/pod", pod), contend("billing/ci", ci)])

/** Waits until each holder has renewed the same grant, and checks that no waiter has joined the queue again. */
const expectUndisturbed = async (event: string, includesWaiters = true): Promise<void> => {
  const results = contests.map(async ({ lock, state: initial }) => {
    const before = await stateOf(lock, 2)
    return await until(/^undisturbed/, async () => {
      const now = await stateOf(lock, 2)
      const [grant, earlier] = [now.holders[0]!, before.holders[0]!]
      const isRenewed = now.at + grant.expiresInMs > before.at + earlier.expiresInMs + 5_000
      // The hold and the waits are measured by the same clock, so they grow by the same amount.
      const heldMs = grant.heldMs - initial.holders[0]!.heldMs
      const isQueued = now.queue.every(({ waitedMs }, at) => waitedMs - initial.queue[at]!.waitedMs > heldMs - 100)
      const isSame = grant.token === initial.holders[0]!.token
      const isUndisturbed = isSame && isRenewed && (isQueued || !includesWaiters)
      return isUndisturbed ? "undisturbed" : JSON.stringify({ initial, now })
    })
  })
  const outcome = (await Promise.all(results)).join()
  const waiters = includesWaiters ? " and waiters their positions" : ""
  expect(`holders keep their locks${waiters} through ${event}`, outcome, /^undisturbed,undisturbed$/)
}

// A token of a new key makes every node download the keys again.
mock.publish = (jwk) => Object.fromEntries(Object.entries({ ...jwk, x5c: ["cmVuZXdlZA=="] }).toReversed())
mock.keys = [MockIssuer.newKeyPair(), ...mock.keys]
await expectOfAll("a prefix maps another branch to the account", await mockToken("repo:acme/app:fix"), /^200 .*billing/)
const newIssuer = "https://issuer.example.com"
await apiServer.restart([rotatedKey, oldKey], [newIssuer, apiServer.issuer])
await renewNodeToken()
const [shortLived, longLived] = [await tokenOf("worker"), await tokenOf("worker", 7_200)]
await expectOfAll("after a change of the issuer URL and the signing key, a new token is accepted", shortLived, accepted)
await expectOfAll("an unused token of the former URL and key is still accepted", unusedOld, accepted)
await expectUndisturbed("reordered keys, a renewed certificate, a new issuer URL and a new signing key")

// The clients reconnect during the restart, and then use this token.
write("token", shortLived)
await apiServer.interrupt()
mock.override = (response) => response.writeHead(503).end()
const restart = (at: number) => cluster.restart(at).then(() => awaitReady(at))
await restart(0).then(() => restart(1)).then(() => restart(2))
await expectOfAll("after a rolling restart during an outage, a token is accepted at its first use", longLived, accepted)
await expectUndisturbed("a rolling restart during an outage of the issuers")

await cluster.restart(2, { losesKeys: true })
const paused = /^503 .*lacks the signing keys of an issuer, and a peer has them/
expect("a node without keys is unready while a peer has them", await until(paused, () => readiness(2)), paused)

mock.override = null
await apiServer.restart([newSigningKey(), rotatedKey], [newIssuer])
await expectOfAll("after the outage, all nodes accept a token of a new key", await tokenOf("worker"), accepted)
await expectOfAll("a token of the withdrawn signing key and URL is rejected", first, /^401/)
await expectUndisturbed("a node without keys, and the withdrawal of the former signing key")

// Only the nodes' clocks advance, so the clients cannot switch tokens in time, and the waiters join the queue again.
write("token", longLived)
cluster.advanceWallClock(3_601_000)
await expectOfAll("an expired token is rejected", shortLived, /^401 .*expired at/)
await expectUndisturbed("the expiry of their token", false)

for (const { holder } of contests) holder.child.stdin!.end()
const outputs = await Promise.all(
  contests.map(({ holder, waiters }) => Promise.all([holder, ...waiters].map(({ done }) => done)))
)
for (const [holder = "", ...waiters] of outputs) {
  expect("a holder completes its command", holder, /exit 0$/)
  for (const waiter of waiters) expect("a waiter then gets the lock", waiter, /^acquired\n[^]*exit 0$/)
}

await apiServer.stop()
await Promise.all([0, 1, 2].map((at) => cluster.restart(at, { losesKeys: true })))
await Promise.all([0, 1, 2].map(awaitReady))
console.log("ok     if no node has keys, all nodes are ready")
await cluster.stop()
await Effect.runPromise(Scope.close(mockScope, Exit.void))
