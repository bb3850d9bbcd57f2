/** Checks that a real Prometheus scrapes the release, and that its alerts fire in real incidents. */
import { Effect, Scope } from "effect"
import assert from "node:assert/strict"
import { chromium } from "playwright-core"
import type { KeyMade } from "../../../src/api/AccessEndpoints.ts"
import * as Browser from "../../support/Browser.ts"
import { start, untilPrints } from "../../support/Process.ts"
import { startClient } from "./ClientPods.ts"
import type { Cluster } from "./Cluster.ts"
import { eventually, timeoutSeconds } from "./Commands.ts"
import { awaitGrants } from "./Holders.ts"
import { type Alert, firing, query, startPrometheus, targetHealth } from "./Prometheus.ts"
import { asOperator, awaitVoters, killNodes, scale } from "./Release.ts"
import type { Step } from "./Step.ts"

/** Starts clients that never release their locks, one of them an election's leader, and others that wait. */
const blockLock = (cluster: Cluster): Promise<void> =>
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

const portForward = ({ scope }: Cluster): Promise<string> =>
  start(["kubectl", "--namespace=locks", "port-forward", "service/holdfast-http", ":8081"]).pipe(
    Effect.flatMap((forwarder) => untilPrints(forwarder, /127\.0\.0\.1:(\d+)/)),
    Effect.map(([, port]) => `http://localhost:${port}`),
    Scope.provide(scope),
    Effect.runPromise
  )

/** Does what the person on call does: opens the link (forwarded), logs in, and finds the holder and its button. */
const followLink = async (cluster: Cluster, link: string): Promise<void> => {
  const { key } = await eventually(() => asOperator<KeyMade>(cluster, "POST", "/access/keys", { account: "oncall" }))
  await using browser = await chromium.launch({
    executablePath: Browser.program,
    args: ["--no-sandbox", "--disable-gpu"]
  })
  const page = await browser.newPage()
  page.setDefaultTimeout(timeoutSeconds * 1000)
  assert.equal(new URL(link).origin, "https://dashboard.example.com")
  await page.goto(link.replace(new URL(link).origin, await portForward(cluster)))
  await page.getByLabel("Access key").fill(key)
  await page.getByRole("button", { name: "Log in" }).click()
  const row = page.getByRole("row").filter({ hasText: "billing/report" }).filter({ hasText: "stuck-job" })
  await row.getByRole("button", { name: /force-release/i }).waitFor()
}

export const checkAlerts = (step: Step<Cluster>): void => {
  step("Prometheus scrapes the three nodes and sees the backup, and no critical alert fires", async (cluster) => {
    await startPrometheus(cluster, "locks", "holdfast")
    await blockLock(cluster)
    await eventually(async () => assert.deepEqual(await targetHealth(), ["up", "up", "up"]))
    await eventually(async () => assert.equal((await query("holdfast_backup_timestamp_seconds")).length, 1))
    await eventually(async () => assert.deepEqual(await firing("severity", "critical"), []))
  })
  step("a stuck lock fires an alert with its account, and a link to its holder on the dashboard", async (cluster) => {
    const { annotations, labels } = await firstFiring("alertname", "HoldfastLockStuck")
    assert.partialDeepStrictEqual(labels, { account: "billing", prefix: "billing/", namespace: "locks" })
    await followLink(cluster, annotations["dashboard"] ?? "")
  })
  step("an election with a standby fires no alert", async () => {
    const longHeld = `holdfast_lock_group_longest_contended_hold_seconds{prefix="elections/"} > 15`
    await eventually(async () => assert.notDeepEqual(await query(longHeld), []))
    assert.deepEqual((await firing("alertname", "HoldfastLockStuck")).map(({ labels }) => labels["prefix"]), [
      "billing/"
    ])
  })
  step("killing all nodes fires a critical alert", async (cluster) => {
    await killNodes(cluster)
    const { labels } = await firstFiring("alertname", "HoldfastQuorumLost")
    assert.equal(labels["severity"], "critical")
  })
  step("after the killed nodes restart, every program holds its lock again", async (cluster) => {
    await scale(cluster, 3)
    await awaitVoters(cluster, 3)
    await awaitGrants(cluster)
  })
}
