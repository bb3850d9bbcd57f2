/**
 * The hook that runs after each install and upgrade. It applies the accounts, publishes the cluster's certificate in a
 * ConfigMap, and stores an access key in a Secret for each account in KEY_ACCOUNTS. Every step is idempotent.
 */
import { spawn } from "node:child_process"
import { hash } from "node:crypto"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { text } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"

const { CA_CONFIG_MAP, KEY_ACCOUNTS, KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT, PRUNE, SERVICE_MONITOR } =
  process.env

/** The exit codes for an unavailable cluster, which is expected while its pods start. */
const retriedCodes = new Set([69, 75])

/** The Job does not retry after this exit code. Other failures, such as those of the API server, may be temporary. */
const rejected = 64

/** Returns the command's output. The Job's deadline limits the retries. */
const holdfast = async (...args) => {
  const child = spawn("holdfast", args, { stdio: ["ignore", "pipe", "inherit"] })
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "exit")])
  if (code === 0) return output
  if (!retriedCodes.has(code)) process.exit(rejected)
  await setTimeout(2000)
  return holdfast(...args)
}

const holdfastJson = async (...args) => JSON.parse(await holdfast(...args, "--json"))

const credential = (name) => readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${name}`, "utf8")

/** Reads an object in this namespace, or merges a patch into it. */
const kubernetes = async (path, patch, api = "api/v1") => {
  const host = KUBERNETES_SERVICE_HOST.includes(":") ? `[${KUBERNETES_SERVICE_HOST}]` : KUBERNETES_SERVICE_HOST
  const url = `https://${host}:${KUBERNETES_SERVICE_PORT}/${api}/namespaces/${credential("namespace")}/${path}`
  const headers = { authorization: `Bearer ${credential("token")}`, "content-type": "application/merge-patch+json" }
  const response = await fetch(url, { headers, ...patch && { method: "PATCH", body: JSON.stringify(patch) } })
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`)
  return response.json()
}

/**
 * Issues a key if the cluster does not have the Secret's key, as after a restore, or if that key pins an old cluster
 * key. A replaced key stays valid until the next run, because its user needs time to load the new one.
 */
const ensureKey = async ({ account, keys }, clusterPin) => {
  const { data } = await kubernetes(`secrets/${account}`)
  const stored = keys.find(({ id }) => btoa(id) === data?.id)
  await Promise.all(keys.filter((key) => key !== stored).map(({ id }) => holdfast("key", "revoke", account, id)))
  if (stored !== undefined && clusterPin.startsWith(stored.pin)) return
  const { id, key } = await holdfastJson("key", "new", account)
  await kubernetes(`secrets/${account}`, { data: { id: btoa(id), key: btoa(key) } })
  console.log(`Stored key ${id} in the Secret ${account}.`)
}

const { keys: clusterKeys } = await holdfastJson("cluster-key", "show")
const certificates = clusterKeys.map(({ certificate }) => certificate).join("")
await kubernetes(`configmaps/${CA_CONFIG_MAP}`, { data: { "ca.crt": certificates } })

const flags = PRUNE === "true" ? ["--prune"] : []
process.stdout.write(await holdfast("accounts", "apply", "/etc/holdfast/accounts.yaml", ...flags))

if (KEY_ACCOUNTS) {
  const clusterPin = Buffer.from(clusterKeys[0].pin.replace("sha256//", ""), "base64").toString("hex")
  const { accounts } = await holdfastJson("key", "list")
  const managed = accounts.filter(({ account }) => KEY_ACCOUNTS.split(",").includes(account))
  await Promise.all(managed.map((account) => ensureKey(account, clusterPin)))
}

// The Prometheus Operator rejects a monitor whose Secret is empty, and by default does not watch that Secret. A changed
// annotation makes the operator read the monitor again.
if (SERVICE_MONITOR) {
  const { data } = await kubernetes(`secrets/${SERVICE_MONITOR}-metrics`)
  const annotations = { "checksum/credentials": hash("sha256", data.id + certificates) }
  await kubernetes(`servicemonitors/${SERVICE_MONITOR}`, { metadata: { annotations } }, "apis/monitoring.coreos.com/v1")
}
