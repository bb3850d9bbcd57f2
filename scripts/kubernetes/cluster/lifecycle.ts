/** Installs, uses, upgrades and uninstalls the chart. */
import assert from "node:assert/strict"
import { readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { eventually, run } from "../Commands.ts"
import { type Cluster, kubectl } from "./Cluster.ts"
import { codeBlock, readPage, shell } from "./Guide.ts"
import type { List, Metadata, Pod, ServiceMonitor } from "./Objects.ts"
import {
  accountNames,
  asOperator,
  basicValues,
  fullValues,
  helm,
  outcome,
  secret,
  startClient,
  timeout
} from "./Release.ts"
import { createClaim } from "./Sandbox.ts"
import { step } from "./Step.ts"

const podUids = async ({ api }: Cluster, selector: string): Promise<ReadonlyArray<string>> => {
  const { items } = await api.request<List<Pod>>("GET", `/api/v1/namespaces/locks/pods?labelSelector=${selector}`)
  return items.map(({ metadata }) => metadata.uid)
}

const monitorAnnotations = async ({ api }: Cluster): Promise<Metadata["annotations"]> => {
  const path = "/apis/monitoring.coreos.com/v1/namespaces/locks/servicemonitors/holdfast"
  return (await api.request<ServiceMonitor>("GET", path)).metadata.annotations
}

export const checkInstall = async (cluster: Cluster): Promise<void> => {
  const { api, kubelet } = cluster
  await step("helm install starts three nodes that require authentication, and applies the accounts", async () => {
    await helm("install", basicValues, "--wait", timeout)
    assert.equal((await podUids(cluster, "app=holdfast")).length, 3)
    assert.equal((await fetch(`http://${kubelet.address("holdfast-0")}:8081/metrics`)).status, 401)
    assert.deepEqual(await accountNames(cluster), ["billing", "holdfast-test", "retired"])
  })
  await step("the disruption budget allows one node to be evicted", () =>
    eventually(async () => {
      const path = "/apis/policy/v1/namespaces/locks/poddisruptionbudgets/holdfast"
      assert.partialDeepStrictEqual(await api.request("GET", path), {
        status: { expectedPods: 3, disruptionsAllowed: 1 }
      })
    }))
  await step("the guide's status command lists the three nodes and no other address", async () => {
    const [, command] = /^\| Run a command \| `(.*)`/m.exec(readPage("kubernetes.md"))!
    await eventually(async () => assert.equal(JSON.parse(await shell(cluster, `${command} --json`)).nodes.length, 3))
  })
  await step("helm test acquires a lock", async () => {
    await run("helm", ["test", "holdfast", "--namespace=locks", timeout])
    assert.match(kubelet.log("holdfast-test"), /Acquired a lock with token \d+/)
  })
  await step("a pod with only its token wins an election of its account, and is denied another lock", async () => {
    await kubectl("create", "serviceaccount", "worker", "--namespace=billing")
    await shell(cluster, codeBlock("kubernetes.md", "Connect a pod"))
    const script = "holdfast run elections/billing/a --ttl 2m -- echo granted; holdfast run payroll/a -- true"
    await startClient(cluster, "worker", script)
    const { code, log } = await outcome(cluster, "worker")
    assert.match(log, /^granted$[^]*payroll\/a/m)
    assert.equal(code, 77)
  })
}

export const checkUpgrade = async (cluster: Cluster): Promise<void> => {
  await step("an upgrade that enables all features replaces the pods, and keeps the cluster key and data", async () => {
    const [key, pods] = [await secret(cluster, "holdfast-cluster-key"), await podUids(cluster, "app=holdfast")]
    await helm("upgrade", fullValues, "--wait", timeout)
    assert.deepEqual(await secret(cluster, "holdfast-cluster-key"), key)
    assert.deepEqual((await podUids(cluster, "app=holdfast")).filter((uid) => pods.includes(uid)), [])
    assert.ok((await accountNames(cluster)).includes("retired"))
  })
  await step("the hook annotates the ServiceMonitor, so that the operator loads the new key", async () => {
    assert.match((await monitorAnnotations(cluster))?.["checksum/credentials"] ?? "", /^[0-9a-f]{64}$/)
  })
  await step("an upgrade prunes accounts on request, replaces a revoked key, and restarts no node", async () => {
    const kept = () =>
      Promise.all([secret(cluster, "holdfast-metrics"), monitorAnnotations(cluster), podUids(cluster, "app=holdfast")])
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

export const checkFeatures = async (cluster: Cluster): Promise<void> => {
  await step("redis-cli and etcdctl acquire locks through their Services, over TLS", async () => {
    await startClient(cluster, "compat", compatClients)
    assert.match((await outcome(cluster, "compat")).log, /^OK$[^]*^locked$/m)
  })
  await step("the CronJob saves a backup, and deletes only the oldest backups of its release", async () => {
    const backups = await createClaim(cluster, "locks", "backups")
    const existing = ["holdfast-20010101T030000Z.backup", "holdfast-20020101T030000Z.backup", "other.backup"]
    for (const name of existing) writeFileSync(join(backups, name), "")
    await kubectl("create", "job", "backup", "--from=cronjob/holdfast-backup", "--namespace=locks")
    await kubectl("wait", "job/backup", "--for=condition=complete", "--namespace=locks", timeout)
    const [kept, saved = "", ...others] = readdirSync(backups).toSorted()
    assert.deepEqual([kept, ...others], existing.slice(1))
    await run(join(cluster.directory, "package/bin/holdfast.js"), ["snapshot", "inspect", join(backups, saved)])
  })
  await step("an upgrade with an invalid account fails at the first attempt, and changes no account", async () => {
    const before = await accountNames(cluster)
    const values = { ...fullValues, pruneAccounts: true, accounts: { operator: { permissions: ["see"] } } }
    await assert.rejects(helm("upgrade", values, timeout), /post-upgrade hooks failed/)
    const job = await cluster.api.request("GET", "/apis/batch/v1/namespaces/locks/jobs/holdfast-setup")
    assert.partialDeepStrictEqual(job, { status: { failed: 1 } })
    assert.deepEqual(await accountNames(cluster), before)
  })
}

export const checkKeyProtection = async (cluster: Cluster): Promise<void> => {
  const name = "holdfast-cluster-key"
  await step("a key rendered without cluster access cannot replace the installed key", async () => {
    const rendered = await helm("template", basicValues, "--show-only=templates/cluster-key.yaml")
    await assert.rejects(run("kubectl", ["apply", "--namespace=locks", "--filename=-"], rendered), /immutable/)
  })
  await step(
    "an upgrade that adds a host name fails, because the certificate cannot change",
    () =>
      Promise.all(["new.example.com", "example.com", "locks.example"].map((host) =>
        assert.rejects(
          helm("upgrade", { ...basicValues, clusterKey: { extraHosts: [host] } }),
          /rotate the cluster key/
        )
      ))
  )
  await step("the cluster key survives an uninstall and a new install", async () => {
    const key = await secret(cluster, name)
    await run("helm", ["uninstall", "holdfast", "--namespace=locks"])
    await helm("install", basicValues, "--no-hooks")
    assert.deepEqual(await secret(cluster, name), key)
  })
  await step("an upgrade fails instead of generating a new key if the Secret was deleted", async () => {
    await kubectl("delete", "secret", name, "--namespace=locks")
    await assert.rejects(helm("upgrade", basicValues, "--no-hooks"), /restore the Secret/)
  })
}
