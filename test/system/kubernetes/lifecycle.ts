/** Installs, uses and upgrades the chart. */
import assert from "node:assert/strict"
import { copyFileSync, readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { machinePrograms, outcome, prepareNamespace, startClient } from "./ClientPods.ts"
import type { Cluster } from "./Cluster.ts"
import { eventually, kubectl, run } from "./Commands.ts"
import { readPage, shell } from "./Guide.ts"
import { assertHoldersSurvive, awaitGrants, buildHolders, startHolders } from "./Holders.ts"
import type { Metadata, ServiceMonitor } from "./Objects.ts"
import {
  accessOf,
  accountNames,
  asOperator,
  basicValues,
  createAccount,
  fullValues,
  helm,
  httpAddress,
  initLog,
  markedCluster,
  podUids,
  secret,
  timeout
} from "./Release.ts"
import type { Step } from "./Step.ts"
import { createClaim } from "./Volumes.ts"

const monitorAnnotations = async ({ api }: Cluster): Promise<Metadata["annotations"]> => {
  const path = "/apis/monitoring.coreos.com/v1/namespaces/locks/servicemonitors/holdfast"
  return (await api.request<ServiceMonitor>("GET", path)).metadata.annotations
}

export const checkInstall = (step: Step<Cluster>): void => {
  step("helm install starts three nodes that require authentication, and applies the accounts", async (cluster) => {
    await Promise.all([helm("install", basicValues, "--wait", timeout), buildHolders(cluster)])
    assert.equal((await podUids(cluster)).length, 3)
    assert.equal((await fetch(`http://${await httpAddress(cluster)}/metrics`)).status, 401)
    assert.deepEqual(await accountNames(cluster), ["billing", "holdfast-test", "retired"])
  })
  step("the init Job has created the cluster, and recorded it", async (cluster) => {
    assert.match(await initLog(), new RegExp(`the cluster ${await markedCluster(cluster)}\\.`))
  })
  step("the disruption budget allows one node to be evicted", (cluster) =>
    eventually(async () => {
      const path = "/apis/policy/v1/namespaces/locks/poddisruptionbudgets/holdfast"
      assert.partialDeepStrictEqual(await cluster.api.request("GET", path), {
        status: { expectedPods: 3, disruptionsAllowed: 1 }
      })
    }))
  step("the guide's status command lists the three nodes and no other address", async (cluster) => {
    const [, command] = /^\| Run a command \| `(.*)`/m.exec(readPage("kubernetes.md"))!
    await eventually(async () => assert.equal(JSON.parse(await shell(cluster, `${command} --json`)).nodes.length, 3))
  })
  step("helm test acquires a lock", async () => {
    await run("helm", ["test", "holdfast", "--namespace=locks", timeout])
    assert.match(await kubectl("logs", "holdfast-test", "--namespace=locks"), /Acquired a lock with token \d+/)
  })
  step("a pod with only its token wins an election of its account, and is denied another lock", async (cluster) => {
    await prepareNamespace(cluster)
    const script = "holdfast run elections/billing/a --ttl 2m -- echo granted; holdfast run payroll/a -- true"
    await startClient(cluster, "worker", script)
    const { code, log } = await outcome(cluster, "worker")
    assert.match(log, /^granted$[^]*payroll\/a/m)
    assert.equal(code, 77)
  })
  step("the guide's pod acquires a lock in TypeScript, Python, Go and Java", async (cluster) => {
    await startHolders(cluster)
    assert.equal((await awaitGrants(cluster)).length, 4)
  })
}

export const checkUpgrade = (step: Step<Cluster>): void => {
  step(
    "an upgrade that enables all features replaces the pods, and keeps the key, data and holders",
    async (cluster) => {
      const [key, pods] = [await secret(cluster, "holdfast-cluster-key"), await podUids(cluster)]
      await createAccount(cluster, "ann")
      await asOperator(cluster, "POST", "/access/keys", { account: "retired" })
      await assertHoldersSurvive(cluster, () => helm("upgrade", fullValues, "--wait", timeout))
      assert.deepEqual(await secret(cluster, "holdfast-cluster-key"), key)
      assert.deepEqual((await podUids(cluster)).filter((uid) => pods.includes(uid)), [])
    }
  )
  step(
    "the account that left the values has kept only its key, and one that was never in them is unchanged",
    async (cluster) => {
      const expected = ["ann", "billing", "holdfast-backup", "holdfast-metrics", "holdfast-test", "oncall", "retired"]
      assert.deepEqual(await accountNames(cluster), expected)
      assert.deepEqual(await accessOf(cluster, "retired"), { may: [], identities: 0, keys: 1 })
      assert.deepEqual(await accessOf(cluster, "ann"), { may: ["see"], identities: 0, keys: 1 })
      assert.match(await kubectl("logs", "job/holdfast-setup", "--namespace=locks"), /holdfast key revoke retired$/m)
    }
  )
  step("a later upgrade removes the permissions of that account again, as it must after a restore", async (cluster) => {
    await asOperator(cluster, "PUT", "/access/accounts/retired/rights", { may: ["see"] })
    await helm("upgrade", fullValues, timeout)
    assert.deepEqual(await accessOf(cluster, "retired"), { may: [], identities: 0, keys: 1 })
  })
  step("the upgrade has replaced the init Job, which does not run init again", async () => {
    assert.match(await initLog(), /has had a cluster/)
  })
  step("the hook annotates the ServiceMonitor, so that the operator loads the new key", async (cluster) => {
    assert.match((await monitorAnnotations(cluster))?.["checksum/credentials"] ?? "", /^[0-9a-f]{64}$/)
  })
  step("an upgrade prunes accounts on request, replaces a revoked key, and restarts no node", async (cluster) => {
    const kept = () => Promise.all([secret(cluster, "holdfast-metrics"), monitorAnnotations(cluster), podUids(cluster)])
    const [before, revoked] = [await kept(), await secret(cluster, "holdfast-backup")]
    await eventually(() => asOperator(cluster, "DELETE", "/access/accounts/holdfast-backup"))
    await helm("upgrade", { ...fullValues, pruneAccounts: true }, timeout)
    const expected = ["billing", "holdfast-backup", "holdfast-metrics", "holdfast-test", "oncall"]
    assert.deepEqual(await accountNames(cluster), expected)
    assert.notEqual((await secret(cluster, "holdfast-backup"))["key"], revoked["key"])
    assert.deepEqual(await kept(), before)
  })
}

const compatClients = `
  token=$(cat $HOLDFAST_KEY_FILE)
  export REDISCLI_AUTH=$token
  until redis-cli -e --tls --cacert $HOLDFAST_CA_FILE -h holdfast-redis.locks.svc SET billing/r x NX PX 1000; do
    sleep 2
  done
  until etcdctl --cacert $HOLDFAST_CA_FILE --endpoints https://holdfast-etcd.locks.svc:2379 --user "any:$token" \\
    --dial-timeout 60s --command-timeout 60s lock billing/e echo locked; do sleep 2; done`

export const checkFeatures = (step: Step<Cluster>): void => {
  step("redis-cli and etcdctl acquire locks through their Services, over TLS", async (cluster) => {
    await startClient(cluster, "compat", compatClients, machinePrograms)
    assert.match((await outcome(cluster, "compat")).log, /^OK$[^]*^locked$/m)
  })
  step("the CronJob saves a backup, and deletes only the oldest backups of its release", async (cluster) => {
    const backups = await createClaim(cluster, "backups")
    const existing = ["holdfast-20010101T030000Z.backup", "holdfast-20020101T030000Z.backup", "other.backup"]
    for (const name of existing) writeFileSync(join(backups, name), "")
    await kubectl("create", "job", "backup", "--from=cronjob/holdfast-backup", "--namespace=locks")
    await kubectl("wait", "job/backup", "--for=condition=complete", "--namespace=locks", timeout)
    const [kept, saved = "", ...others] = readdirSync(backups).filter((name) => name !== "lost+found").toSorted()
    assert.deepEqual([kept, ...others], existing.slice(1))
    copyFileSync(join(backups, saved), join(cluster.directory, "backup"))
    await shell(cluster, "holdfast snapshot inspect backup")
  })
  step("an upgrade with an invalid account fails at the first attempt, and changes no account", async (cluster) => {
    const before = await accountNames(cluster)
    const values = { ...fullValues, pruneAccounts: true, accounts: { operator: { permissions: ["see"] } } }
    await assert.rejects(helm("upgrade", values, timeout), /post-upgrade hooks failed/)
    const job = await cluster.api.request("GET", "/apis/batch/v1/namespaces/locks/jobs/holdfast-setup")
    assert.partialDeepStrictEqual(job, { status: { failed: 1 } })
    assert.deepEqual(await accountNames(cluster), before)
  })
}
