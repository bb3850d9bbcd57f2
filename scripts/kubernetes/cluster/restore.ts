/** Runs the guide's restore commands with failures, retries and lost volumes. Starts with five running nodes. */
import assert from "node:assert/strict"
import { globSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Status } from "../../../src/api/ClusterEndpoints.ts"
import { eventually } from "../Commands.ts"
import { type Cluster, kubectl } from "./Cluster.ts"
import { codeBlock, shell } from "./Guide.ts"
import { accountNames, asOperator, awaitVoters, timeout } from "./Release.ts"
import { claimDirectory, createClaim } from "./Sandbox.ts"
import { step } from "./Step.ts"

const fromBackup = codeBlock("kubernetes.md", "Restore a backup").trim()
const fromVolumes = codeBlock("kubernetes.md", "Recover from lost volumes").trim()

const inPod = "kubectl --namespace locks exec holdfast-0 -- env HOLDFAST_CLUSTER_KEY_FILE=/etc/holdfast-key/cluster.pem"

/** Returns the ID of the restored cluster. */
const restore = async (cluster: Cluster, command: string): Promise<string> =>
  JSON.parse(await shell(cluster, `${command} --json`)).clusterId

/** Each restore must issue tokens from the next range of 2^40. */
const tokenRange = (cluster: Cluster): Promise<number> =>
  eventually(async () => {
    const path = `/v1/locks/${crypto.randomUUID()}/acquire`
    const { token } = await asOperator<{ token: number }>(cluster, "POST", path, { ttlMs: 1000 })
    return Math.floor(token / 2 ** 40)
  })

const createAccount = (cluster: Cluster, account: string): Promise<unknown> =>
  eventually(() => asOperator(cluster, "POST", "/access/keys", { account, may: ["see"] }))

/** Waits until every node has the entries that any node has now. */
const awaitReplication = (cluster: Cluster): Promise<void> => {
  let target: number | undefined
  return eventually(async () => {
    const { nodes }: { nodes: Array<{ status: Status }> } = JSON.parse(
      await shell(cluster, `${inPod} holdfast status --json`)
    )
    const indexes = nodes.map(({ status }) => status.lastLogIndex)
    target ??= Math.max(...indexes)
    assert.ok(Math.min(...indexes) >= target)
  })
}

const generation = (): Promise<string> =>
  kubectl("get", "statefulset/holdfast", "--namespace=locks", "--output=jsonpath={.metadata.generation}")

const scale = (replicas: number): Promise<string> =>
  kubectl("scale", "statefulset/holdfast", "--namespace=locks", `--replicas=${replicas}`)

const loseVolumes = async (...ordinals: ReadonlyArray<number>): Promise<void> => {
  await scale(0)
  await kubectl("wait", "pods", "--selector=app=holdfast", "--for=delete", "--namespace=locks", timeout)
  await kubectl("delete", "pvc", ...ordinals.map((ordinal) => `data-holdfast-${ordinal}`), "--namespace=locks", timeout)
}

export const checkRestore = async (cluster: Cluster): Promise<void> => {
  const accounts = await accountNames(cluster)
  let clusterId = ""
  const expectRejected = async (expected: RegExp) => {
    const before = await generation()
    await assert.rejects(restore(cluster, fromBackup), expected)
    assert.equal(await generation(), before)
  }
  await step("a restore of a corrupt backup stops no node", async () => {
    writeFileSync(join(cluster.directory, "backup"), "truncated")
    await expectRejected(/is corrupt/)
  })
  await step("a restore that fails while it deletes the old data has exported all volumes, and resumes", async () => {
    await eventually(() => shell(cluster, `${inPod} holdfast snapshot save /tmp/backup`))
    await shell(cluster, `${inPod} cat /tmp/backup >backup`)
    await createAccount(cluster, "later")
    const failure = "FAIL_KUBECTL='restore-1-4 .*delete_data.flush'"
    await assert.rejects(restore(cluster, `${failure} ${fromBackup} --grant-now`), /injected failure/)
    assert.equal(globSync("data-holdfast-*.backup", { cwd: cluster.directory }).length, 5)
    clusterId = await restore(cluster, `${fromBackup} --grant-now`)
    await awaitVoters(cluster, 5)
    assert.deepEqual([await accountNames(cluster), await tokenRange(cluster)], [accounts, 1])
  })
  await step("repeating a completed restore stops no node", () => expectRejected(new RegExp(`--replace ${clusterId}`)))
  await step("a restore from the only intact volume keeps its data, and needs a flag for a corrupt one", async () => {
    await createAccount(cluster, "survivor")
    await awaitReplication(cluster)
    await loseVolumes(1, 3, 4)
    const corrupt = await claimDirectory(cluster, "locks", "data-holdfast-0")
    for (const file of globSync(join(corrupt, "restored/log.*"))) writeFileSync(file, "corrupt")
    await scale(3)
    await eventually(() => fetch(`http://${cluster.kubelet.address("holdfast-1")}:8081/healthz`))
    const command = `${fromVolumes} --grant-now --replace ${clusterId}`
    await assert.rejects(restore(cluster, command), /add --discard data-holdfast-0/)
    clusterId = await restore(cluster, `${command} --discard data-holdfast-0`)
    await awaitVoters(cluster, 3)
    assert.deepEqual([await accountNames(cluster), await tokenRange(cluster)], [[...accounts, "survivor"], 2])
  })
  await step("restoring the same backup again after the loss of all volumes issues higher tokens", async () => {
    await loseVolumes(0, 1, 2)
    // A claim that remains from five replicas is mounted too.
    await createClaim(cluster, "locks", "data-holdfast-4")
    await restore(cluster, `${fromBackup} --grant-now --replace ${clusterId}`)
    await awaitVoters(cluster, 3)
    assert.deepEqual([await accountNames(cluster), await tokenRange(cluster)], [accounts, 3])
  })
}
