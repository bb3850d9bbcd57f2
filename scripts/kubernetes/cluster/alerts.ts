/** Checks that a real Prometheus scrapes the release, and that its alerts fire in real incidents. */
import assert from "node:assert/strict"
import { chromium } from "playwright-core"
import type { KeyMade } from "../../../src/api/AccessEndpoints.ts"
import { eventually, run, timeoutSeconds } from "../Commands.ts"
import { type Cluster, forward } from "./Cluster.ts"
import { type Alert, firing, query, targetHealth } from "./Prometheus.ts"
import { asOperator, startClient } from "./Release.ts"
import { step } from "./Step.ts"

/** Starts clients that never release their locks, one of them an election's leader, and others that wait. */
export const blockLock = (cluster: Cluster): Promise<void> =>
  startClient(
    cluster,
    "stuck",
    `holdfast acquire elections/billing/leader --ttl 1h
    holdfast run elections/billing/leader --ttl 2m -- true &
    holdfast acquire billing/report --ttl 1h --label stuck-job
    holdfast run billing/report --ttl 2m -- true`
  )

const firstFiring = (label: string, value: string): Promise<Alert> =>
  eventually(async () => (await firing(label, value))[0] ?? assert.fail(`no alert fires with ${label}=${value}`))

/** Does what the person on call does: opens the link (forwarded), logs in, and finds the holder and its button. */
const followLink = async (cluster: Cluster, link: string): Promise<void> => {
  const { key } = await eventually(() => asOperator<KeyMade>(cluster, "POST", "/access/keys", { account: "oncall" }))
  await forward(8081, cluster.kubelet.address("holdfast-0"), 8081)
  const executablePath = (await run("sh", ["-c", "command -v chromium"])).trim()
  await using browser = await chromium.launch({ executablePath, args: ["--no-sandbox", "--disable-gpu"] })
  const page = await browser.newPage()
  page.setDefaultTimeout(timeoutSeconds * 1000)
  assert.equal(new URL(link).origin, "https://dashboard.example.com")
  await page.goto(link.replace(new URL(link).origin, "http://localhost:8081"))
  await page.getByLabel("Access key").fill(key)
  await page.getByRole("button", { name: "Log in" }).click()
  const row = page.getByRole("row").filter({ hasText: "billing/report" }).filter({ hasText: "stuck-job" })
  await row.getByRole("button", { name: /force-release/i }).waitFor()
}

export const checkAlerts = async (cluster: Cluster): Promise<void> => {
  await step("Prometheus scrapes the three nodes and sees the backup, and no critical alert fires", async () => {
    await eventually(async () => assert.deepEqual(await targetHealth(), ["up", "up", "up"]))
    await eventually(async () => assert.equal((await query("holdfast_backup_timestamp_seconds")).length, 1))
    await eventually(async () => assert.deepEqual(await firing("severity", "critical"), []))
  })
  await step("a stuck lock fires an alert with its account, and a link to its holder on the dashboard", async () => {
    const { annotations, labels } = await firstFiring("alertname", "HoldfastLockStuck")
    assert.partialDeepStrictEqual(labels, { account: "billing", prefix: "billing/", namespace: "locks" })
    await followLink(cluster, annotations["dashboard"] ?? "")
  })
  await step("an election with a standby fires no alert", async () => {
    const longHeld = `holdfast_lock_group_longest_contended_hold_seconds{prefix="elections/"} > 15`
    await eventually(async () => assert.notDeepEqual(await query(longHeld), []))
    assert.deepEqual((await firing("alertname", "HoldfastLockStuck")).map(({ labels }) => labels["prefix"]), [
      "billing/"
    ])
  })
}

/** Call after all nodes were killed. */
export const checkOutage = (): Promise<void> =>
  step("killing all nodes fires a critical alert", async () => {
    const { labels } = await firstFiring("alertname", "HoldfastQuorumLost")
    assert.equal(labels["severity"], "critical")
  })
