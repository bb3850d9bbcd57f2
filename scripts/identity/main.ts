/**
 * Checks workload identity against a real Kubernetes API server: `npm run check -- identity`. The server issues every
 * token, and the nodes download its keys with their own service account under the default RBAC rules.
 *
 * It needs kube-apiserver, etcd, etcdctl and redis-cli, and exits with 77 without them.
 */
import { execFile } from "node:child_process"
import { copyFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../src/net/ClusterKeyFile.ts"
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

/** Starts a program with only these variables. `done` resolves to its output and exit code. */
const launch = (program: string, args: ReadonlyArray<string>, variables: NodeJS.ProcessEnv = {}) => {
  const { promise: done, resolve } = Promise.withResolvers<string>()
  const options = { env: { PATH: process.env["PATH"], ...variables }, timeout: 600_000 }
  const child = execFile(program, args, options, (error, stdout, stderr) => {
    resolve(`${stdout}${stderr}exit ${error === null ? 0 : error.code ?? error.signal}`)
  })
  process.on("exit", () => child.kill("SIGKILL"))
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

const apiServer = await startApiServer()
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
  oidcIssuers: "kubernetes",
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
      - { issuer: kubernetes, subject: "${subject}" }
`
)
await Promise.all(cluster.nodes.map((node) => until(/^200/, () => get(node.httpPort, "/readyz", ""))))
const applied = await holdfast({ HOLDFAST_CLUSTER_KEY_FILE: clusterKeyFile }, "accounts", "apply", accountsFile).done
expect("the accounts file is applied", applied, /Applied: 1 created, 0 changed, 0 removed\.\nexit 0$/)

const first = await tokenOf("worker")
const pod = { HOLDFAST_KEY_FILE: write("token", first), HOLDFAST_CA_FILE: certificateFile }
await expectOfAll("every node maps a service-account token to its account", first, accepted)
const forApiServer = await apiServer.token("billing", "worker")
await expectOfAll("a token for the API server's audience is rejected", forApiServer, /^401 .*is for another audience/)
await expectOfAll("another service account is rejected", await tokenOf("other"), /^401 .*is not mapped to an account/)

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

// This command holds a lock until its input ends, while its token is replaced twice.
const holder = holdfast(pod, "run", "billing/held", "--ttl", "30s", "--", "cat")
const holderOf = async (token: string) => {
  const response = await until(
    /"holders":\[\{/,
    () => get(httpPort, `/v1/locks/${encodeURIComponent("billing/held")}`, token)
  )
  if (!/"holders":\[\{/.test(response)) fail("the command holds its lock", response)
  const [grant] = JSON.parse(response.slice("200 ".length)).holders
  return { fencingToken: grant.token, expiresAt: performance.now() + grant.expiresInMs }
}
const { fencingToken } = await holderOf(first)

/** Waits until the holder has renewed the same grant. */
const expectRenewal = async (what: string, token: string): Promise<void> => {
  const { expiresAt } = await holderOf(token)
  const probe = async () => {
    const now = await holderOf(token)
    return now.fencingToken === fencingToken && now.expiresAt > expiresAt + 5_000 ? "renewed" : JSON.stringify(now)
  }
  expect(what, await until(/^renewed/, probe), /^renewed/)
}

await apiServer.restart([newSigningKey()])
await renewNodeToken()
const [shortLived, longLived, unused] = [
  await tokenOf("worker", 600),
  await tokenOf("worker"),
  await tokenOf("worker", 7_200)
]
write("token", shortLived)
await expectOfAll("after a rotation of the signing key, a new token is accepted", shortLived, accepted)
await expectOfAll("a token of the former signing key is rejected", first, /^401 .*does not publish/)
await expectRenewal("the holder keeps its lock through the rotation of the signing key", longLived)

await apiServer.stop()
await expectOfAll("while the API server is down, a token is accepted at its first use", unused, accepted)

write("token", longLived)
cluster.advanceWallClock(601_000)
await expectOfAll("an expired token is rejected", shortLived, /^401 .*expired at/)
await expectRenewal("the holder keeps its lock through the expiry of its token", longLived)

holder.child.stdin!.end()
expect("the holder's command completes without losing its lock", await holder.done, /exit 0$/)
await cluster.stop()
