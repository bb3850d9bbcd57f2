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
import { get, patch, record } from "./kubernetes.mjs"

const { ACCOUNTS_CONFIG_MAP, CA_CONFIG_MAP, KEY_ACCOUNTS, PRUNE, SERVICE_MONITOR } = process.env

/** The exit codes for an unavailable cluster, which is expected while its pods start. */
const retriedCodes = new Set([69, 75])

/** The Job does not retry after this exit code. Other failures, such as those of the API server, may be temporary. */
const rejected = 64

/** Returns the command's output. The Job's deadline limits the retries. */
const run = async (args, input) => {
  const child = spawn("holdfast", args, { stdio: [input === undefined ? "ignore" : "pipe", "pipe", "inherit"] })
  child.stdin?.end(input)
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "exit")])
  if (code === 0) return output
  if (!retriedCodes.has(code)) process.exit(rejected)
  await setTimeout(2000)
  return run(args, input)
}

const holdfast = (...args) => run(args)

const holdfastJson = async (...args) => JSON.parse(await holdfast(...args, "--json"))

/**
 * Records every name that was ever declared, because a restore can bring back an account at any time. The field
 * `names` is left empty: after a rollback, the hook of 0.9.0 would revoke the accounts in it.
 */
const recordNames = async (declared) => {
  const { everDeclared = "", names = "" } = (await get(`configmaps/${ACCOUNTS_CONFIG_MAP}`))?.data ?? {}
  const all = new Set([...`${everDeclared},${names}`.split(",").filter(Boolean), ...Object.keys(declared)])
  await record(ACCOUNTS_CONFIG_MAP, { everDeclared: [...all].join(), names: "" })
  return all
}

/** An account that has left the values keeps its keys, because Helm easily drops values by mistake. */
const applyAccounts = async () => {
  const declared = JSON.parse(readFileSync("/etc/holdfast/accounts.json", "utf8"))
  const names = await recordNames(declared)
  const [flags, existing] = PRUNE === "true" ? [["--prune"], []] : [[], (await holdfastJson("key", "list")).accounts]
  const dropped = existing.filter(({ account }) => names.has(account) && !Object.hasOwn(declared, account))
  const accounts = { ...declared }
  for (const { account, limits } of dropped) accounts[account] = { permissions: [], limits }
  process.stdout.write(await run(["accounts", "apply", "-", ...flags], JSON.stringify({ accounts }, null, 2)))
  for (const { account } of dropped) {
    console.log(
      `The account ${account} is no longer in the values, so it has no permissions. Its keys work again if you add ` +
        `it back. To manage it by hand, delete its name from the ConfigMap ${ACCOUNTS_CONFIG_MAP}. ` +
        `To revoke its keys: holdfast key revoke ${account}`
    )
  }
}

/**
 * Issues a key if the cluster does not have the Secret's key, as after a restore, or if that key pins an old cluster
 * key. A replaced key stays valid until the next run, because its user needs time to load the new one.
 */
const ensureKey = async ({ account, keys }, clusterPin) => {
  const { data } = await get(`secrets/${account}`)
  const stored = keys.find(({ id }) => btoa(id) === data?.id)
  await Promise.all(keys.filter((key) => key !== stored).map(({ id }) => holdfast("key", "revoke", account, id)))
  if (stored !== undefined && clusterPin.startsWith(stored.pin)) return
  const { id, key } = await holdfastJson("key", "new", account)
  await patch(`secrets/${account}`, { data: { id: btoa(id), key: btoa(key) } })
  console.log(`Stored key ${id} in the Secret ${account}.`)
}

const { keys: clusterKeys } = await holdfastJson("cluster-key", "show")
const certificates = clusterKeys.map(({ certificate }) => certificate).join("")
await patch(`configmaps/${CA_CONFIG_MAP}`, { data: { "ca.crt": certificates } })

await applyAccounts()

if (KEY_ACCOUNTS) {
  const clusterPin = Buffer.from(clusterKeys[0].pin.replace("sha256//", ""), "base64").toString("hex")
  const { accounts } = await holdfastJson("key", "list")
  const managed = accounts.filter(({ account }) => KEY_ACCOUNTS.split(",").includes(account))
  await Promise.all(managed.map((account) => ensureKey(account, clusterPin)))
}

// The Prometheus Operator rejects a monitor whose Secret is empty, and by default does not watch that Secret. A changed
// annotation makes the operator read the monitor again.
if (SERVICE_MONITOR) {
  const { data } = await get(`secrets/${SERVICE_MONITOR}-metrics`)
  const annotations = { "checksum/credentials": hash("sha256", data.id + certificates) }
  await patch(`servicemonitors/${SERVICE_MONITOR}`, { metadata: { annotations } }, "apis/monitoring.coreos.com/v1")
}
