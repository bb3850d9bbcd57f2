/** Runs the guide's restore commands with failures, retries and lost volumes. */
import assert from "node:assert/strict"
import { globSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Status } from "../../../src/api/ClusterEndpoints.ts"
import type { Cluster } from "./Cluster.ts"
import { eventually, kubectl, run } from "./Commands.ts"
import { codeBlock, shell } from "./Guide.ts"
import { awaitGrants } from "./Holders.ts"
import {
  accountNames,
  asOperator,
  awaitVoters,
  basicValues,
  createAccount,
  helm,
  httpAddress,
  initLog,
  inPod,
  scale,
  timeout
} from "./Release.ts"
import type { Step } from "./Step.ts"
import { claimDirectory, createClaim } from "./Volumes.ts"

const fromBackup = codeBlock("kubernetes.md", "Restore a backup").trim()
const fromVolumes = codeBlock("kubernetes.md", "Recover from lost volumes").trim()

/** The clock's microseconds at the first attempt of the latest restore, whose counter a later attempt may keep. */
let restoredAt = Infinity
let isComplete = true

/** Returns the ID of the restored cluster. */
const restore = async (cluster: Cluster, command: string): Promise<string> => {
  if (isComplete) restoredAt = Date.now() * 1000
  isComplete = false
  const { clusterId } = JSON.parse(await shell(cluster, `${command} --grant-now --keep-keys --json`))
  isComplete = true
  return clusterId
}

const isFromRestore = (token: number): boolean => token > restoredAt && token < Date.now() * 1000

const assertRestored = async (cluster: Cluster, voters: number, accounts: ReadonlyArray<string>): Promise<void> => {
  await awaitVoters(cluster, voters)
  const { token } = await eventually(() =>
    asOperator<{ token: number }>(cluster, "POST", `/v1/locks/${crypto.randomUUID()}/acquire`, { ttlMs: 1000 })
  )
  assert.deepEqual([await accountNames(cluster), isFromRestore(token)], [accounts, true])
}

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

const expectRejected = async (cluster: Cluster, expected: RegExp): Promise<void> => {
  const before = await generation()
  await assert.rejects(restore(cluster, fromBackup), expected)
  assert.equal(await generation(), before)
}

const loseVolumes = async (cluster: Cluster, ...ordinals: ReadonlyArray<number>): Promise<void> => {
  await scale(cluster, 0)
  await kubectl("delete", "pvc", ...ordinals.map((ordinal) => `data-holdfast-${ordinal}`), "--namespace=locks", timeout)
}

/** Requires the running holders, and the backup of the CronJob. */
export const checkRestoreWithHolders = (step: Step<Cluster>): void => {
  step("a restore without decisions prints its command with placeholders, and stops no node", async (cluster) => {
    const before = await generation()
    await assert.rejects(
      shell(cluster, fromBackup),
      new RegExp(`exited with 64[^]*${fromBackup} --longest-ttl TIME KEYS`)
    )
    assert.equal(await generation(), before)
  })
  step("a dry run reads the cluster ID from the nodes, and stops no node", async (cluster) => {
    const before = await generation()
    const plan = JSON.parse(await shell(cluster, `${fromBackup} --longest-ttl 1m --keep-keys --dry-run --json`))
    assert.partialDeepStrictEqual(plan, { context: "test", replicas: 3, currentClusterIds: [plan.backupClusterId] })
    assert.equal(await generation(), before)
  })
  step("a backup with the key of a removed account is rejected before any node stops", async (cluster) => {
    await eventually(() => asOperator(cluster, "DELETE", "/access/accounts/holdfast-backup"))
    await expectRejected(cluster, /key \w+ of account holdfast-backup \(backup\)/)
  })
  step("after restoring the CronJob's backup, every holder loses its lock and gets a higher token", async (cluster) => {
    await restore(cluster, `${fromBackup} --accept-wider-access`)
    await awaitVoters(cluster, 3)
    assert.deepEqual((await awaitGrants(cluster)).map(({ token }) => isFromRestore(token)), [true, true, true, true])
  })
}

export const checkRestore = (step: Step<Cluster>): void => {
  let accounts: ReadonlyArray<string>
  let clusterId = ""
  step("a restore of a corrupt backup stops no node", async (cluster) => {
    await helm("install", { ...basicValues, replicas: 5 }, "--wait", timeout)
    accounts = await accountNames(cluster)
    writeFileSync(join(cluster.directory, "backup"), "truncated")
    await expectRejected(cluster, /is corrupt/)
  })
  step("a restore that fails while it deletes the old data has exported all volumes, and resumes", async (cluster) => {
    await eventually(() => shell(cluster, `${inPod} holdfast snapshot save /tmp/backup`))
    await shell(cluster, `${inPod} cat /tmp/backup >backup`)
    await createAccount(cluster, "later")
    const failure = "FAIL_KUBECTL='restore-1-4 .*delete_data.flush'"
    await assert.rejects(restore(cluster, `${failure} ${fromBackup}`), /injected failure/)
    assert.equal(globSync("data-holdfast-*.backup", { cwd: cluster.directory }).length, 5)
    clusterId = await restore(cluster, fromBackup)
    await assertRestored(cluster, 5, accounts)
  })
  step(
    "repeating a completed restore stops no node",
    (cluster) => expectRejected(cluster, new RegExp(`already completed.*${clusterId}`))
  )
  step("a restore from the only intact volume keeps its data, and needs a flag for a corrupt one", async (cluster) => {
    await createAccount(cluster, "survivor")
    await awaitReplication(cluster)
    await loseVolumes(cluster, 1, 3, 4)
    const corrupt = await claimDirectory(cluster, "data-holdfast-0")
    for (const file of globSync(join(corrupt, "restored/log.*"))) writeFileSync(file, "corrupt")
    await scale(cluster, 3)
    await eventually(async () => fetch(`http://${await httpAddress(cluster, 1)}/healthz`))
    const command = `${fromVolumes} --replace ${clusterId}`
    await assert.rejects(restore(cluster, command), /no export of data-holdfast-0.*\n.*back to 3 replicas/)
    clusterId = await restore(cluster, `${command} --discard data-holdfast-0`)
    await assertRestored(cluster, 3, [...accounts, "survivor"])
  })
  step("restoring the same backup again after the loss of all volumes issues higher tokens", async (cluster) => {
    await loseVolumes(cluster, 0, 1, 2)
    // A claim that remains from five replicas is mounted too.
    await createClaim(cluster, "data-holdfast-4")
    await restore(cluster, `${fromBackup} --replace ${clusterId}`)
    await assertRestored(cluster, 3, accounts)
  })
  step("an install after the loss of all volumes creates no cluster, and waits for a restore", async (cluster) => {
    await loseVolumes(cluster, 0, 1, 2)
    await run("helm", ["uninstall", "holdfast", "--namespace=locks"])
    await kubectl("delete", "configmap/holdfast-restore", "--namespace=locks")
    await helm("install", basicValues, "--no-hooks")
    assert.match(await initLog(), /has had a cluster/)
    await eventually(async () => {
      const response = await fetch(`http://${await httpAddress(cluster)}/readyz`)
      assert.match(await response.text(), /holdfast init/)
    })
    await restore(cluster, fromBackup)
    await helm("upgrade", basicValues, "--force-conflicts", timeout)
    await assertRestored(cluster, 3, accounts)
  })
}
