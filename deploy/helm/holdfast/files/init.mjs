/**
 * Runs `holdfast init`, unless a marker shows that this installation has had a cluster. Its nodes must then wait for a
 * restore if they lose all volumes, because a new cluster would grant held locks and repeat tokens.
 */
import { spawnSync } from "node:child_process"
import { existsSync } from "node:fs"
import { setTimeout } from "node:timers/promises"
import { get, record } from "./kubernetes.mjs"

const { MARKER, RESTORE_JOURNAL } = process.env

const keyFile = "/etc/holdfast-key/cluster.pem"

while (!(await get(`configmaps/${MARKER}`)) && !(await get(`configmaps/${RESTORE_JOURNAL}`))) {
  const env = { ...process.env, ...existsSync(keyFile) && { HOLDFAST_CLUSTER_KEY_FILE: keyFile } }
  const { status, stdout } = spawnSync("holdfast", ["init", "--json"], { env, stdio: ["ignore", "pipe", "inherit"] })
  if (status === 0) {
    const { clusterId, created } = JSON.parse(stdout)
    await record(MARKER, { clusterId })
    console.log(`${created ? "Created" : "Found"} the cluster ${clusterId}.`)
    process.exit()
  }
  await setTimeout(5000)
}
console.log("This installation has had a cluster. Nothing was changed.")
