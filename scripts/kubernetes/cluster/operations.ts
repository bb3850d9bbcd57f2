/** Upgrades a release of the previous chart, and checks that each routine operation keeps its state. */
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { chart, eventually, root, run } from "../Commands.ts"
import { type Cluster, kubectl } from "./Cluster.ts"
import { codeBlock, shell } from "./Guide.ts"
import type { Claim, List, Pod } from "./Objects.ts"
import { asOperator, awaitVoters, basicValues, helm, timeout } from "./Release.ts"
import { checkRestore } from "./restore.ts"
import { step } from "./Step.ts"

/** Release 0.2.0. Its chart runs the current image: `npm run check -- upgrade` covers the nodes of older releases. */
const previous = "1a36456c"

const list = async <A>({ api }: Cluster, kind: string): Promise<ReadonlyArray<A>> =>
  (await api.request<List<A>>("GET", `/api/v1/namespaces/locks/${kind}?labelSelector=app=holdfast`)).items

const claims = (cluster: Cluster): Promise<ReadonlyArray<Claim>> => list(cluster, "persistentvolumeclaims")

const scale = async (cluster: Cluster, replicas: number): Promise<void> => {
  await kubectl("scale", "statefulset/holdfast", "--namespace=locks", `--replicas=${replicas}`)
  await eventually(async () => assert.equal((await list<Pod>(cluster, "pods")).length, replicas))
}

const heldTokens = (cluster: Cluster): Promise<ReadonlyArray<number>> =>
  eventually(async () => {
    const { holders } = await asOperator<{ holders: Array<{ token: number }> }>(cluster, "GET", "/v1/locks/kept")
    return holders.map(({ token }) => token)
  })

/** Waits for this many voters, and checks that the lock is still held with the same fencing token. */
type ExpectIntact = (voters: number) => Promise<void>

const installPrevious = async (cluster: Cluster): Promise<ExpectIntact> => {
  const unpack = `git -C "${root}" archive ${previous}:deploy/helm | tar -x`
  const source = await shell(cluster, unpack).then(() => join(cluster.directory, "holdfast"), () => chart)
  if (source === chart) console.log("Not checked: the upgrade from 0.2.0, because this clone lacks that commit.")
  const flags = ["--namespace=locks", "--values=-", "--wait", timeout]
  await run("helm", ["install", "holdfast", source, ...flags], JSON.stringify(basicValues))
  await eventually(async () => {
    if ((await heldTokens(cluster)).length > 0) return
    await asOperator(cluster, "POST", "/v1/locks/kept/acquire", { ttlMs: 86_400_000, waitMs: 0 })
  })
  const tokens = await heldTokens(cluster)
  assert.equal(tokens.length, 1)
  return async (voters) => {
    await awaitVoters(cluster, voters)
    assert.deepEqual(await heldTokens(cluster), tokens)
  }
}

const checkScaling = async (cluster: Cluster, expectIntact: ExpectIntact): Promise<void> => {
  const scaleThrough = async (...sizes: readonly [number, number]) => {
    const uids = async () => (await claims(cluster)).map(({ metadata }) => metadata.uid)
    const before = await uids()
    await scale(cluster, sizes[0])
    if (sizes[0] >= 3) await awaitVoters(cluster, sizes[0])
    await scale(cluster, sizes[1])
    await expectIntact(sizes[1])
    assert.deepEqual(await uids(), before)
  }
  await step("scaling from 3 to 0 and back keeps the volumes and the lock", () => scaleThrough(0, 3))
  await step("an upgrade to five replicas adds two voters", async () => {
    await helm("upgrade", { ...basicValues, replicas: 5 }, "--no-hooks", "--force-conflicts")
    await expectIntact(5)
  })
  await step("scaling from 5 to 3 and back works with the retained volumes", () => scaleThrough(3, 5))
  await step("scaling from 5 to 1 and back keeps the volumes and the lock", () => scaleThrough(1, 5))
  await step("scaling from 5 to 0 to 3 leaves three voters, although two pods could not leave", async () => {
    cluster.kubelet.isGraceful = false
    await scaleThrough(0, 3)
  })
}

const checkVolumes = async (cluster: Cluster, expectIntact: ExpectIntact): Promise<void> => {
  const values = { ...basicValues, persistence: { size: "10Gi" } }
  await step("an upgrade with another volume size is rejected, unless only the unit differs", async () => {
    await assert.rejects(helm("upgrade", values), /steps to enlarge the volumes/)
    await helm("upgrade", { ...basicValues, persistence: { size: "2048Mi" } }, "--dry-run=server")
  })
  await step("the guide's steps enlarge the volumes, and restart no pod", async () => {
    const pods = async () => (await list<Pod>(cluster, "pods")).map(({ metadata }) => metadata.uid)
    const before = await pods()
    writeFileSync(join(cluster.directory, "my-values.yaml"), JSON.stringify(values))
    await shell(cluster, codeBlock("kubernetes.md", "Enlarge the volumes"))
    await expectIntact(3)
    assert.deepEqual(
      new Set((await claims(cluster)).map(({ spec }) => spec.resources.requests.storage)),
      new Set(["10Gi"])
    )
    assert.deepEqual(await pods(), before)
  })
  await step("a new install with the saved cluster key continues on the retained volumes", async () => {
    const [save = "", restore = ""] = codeBlock("kubernetes.md", "Save the cluster key").split(/^#.*\n/m).filter(
      Boolean
    )
    await shell(cluster, save)
    await run("helm", ["uninstall", "holdfast", "--namespace=locks", "--cascade=foreground"])
    // Helm's own --wait sometimes gives up while the StatefulSet is still terminating.
    await kubectl("wait", "--for=delete", "statefulset/holdfast", "--namespace=locks", timeout)
    await kubectl("delete", "secret", "holdfast-cluster-key", "--namespace=locks")
    await shell(cluster, restore)
    const clusterKey = { existingSecret: "holdfast-cluster-key" }
    await helm("install", { ...values, clusterKey, replicas: 5 }, "--no-hooks")
    await expectIntact(5)
  })
}

export const checkOperations = async (cluster: Cluster): Promise<void> => {
  const expectIntact = await installPrevious(cluster)
  await step("helm upgrade from 0.2.0 with its values keeps the StatefulSet and the lock", async () => {
    const uid = () => kubectl("get", "statefulset/holdfast", "--namespace=locks", "--output=jsonpath={.metadata.uid}")
    const before = await uid()
    await helm("upgrade", {}, "--reuse-values", "--wait", timeout)
    await expectIntact(3)
    assert.equal(await uid(), before)
  })
  await checkScaling(cluster, expectIntact)
  await checkVolumes(cluster, expectIntact)
  await checkRestore(cluster)
}
