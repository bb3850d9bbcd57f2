/** Upgrades a release of the previous chart, and checks that each routine operation keeps its state. */
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { previous, unpack } from "../../support/Release.ts"
import { prepareNamespace } from "./ClientPods.ts"
import type { Cluster } from "./Cluster.ts"
import { eventually, kubectl, run } from "./Commands.ts"
import { codeBlock, shell } from "./Guide.ts"
import { assertHoldersSurvive, buildHolders, startHolders } from "./Holders.ts"
import type { Claim, List } from "./Objects.ts"
import { asOperator, awaitVoters, basicValues, helm, initLog, killNodes, podUids, scale, timeout } from "./Release.ts"
import type { Step } from "./Step.ts"

const claims = async ({ api }: Cluster): Promise<ReadonlyArray<Claim>> => {
  const path = "/api/v1/namespaces/locks/persistentvolumeclaims?labelSelector=app=holdfast"
  return (await api.request<List<Claim>>("GET", path)).items
}

const heldTokens = (cluster: Cluster): Promise<ReadonlyArray<number>> =>
  eventually(async () => {
    const { holders } = await asOperator<{ holders: Array<{ token: number }> }>(cluster, "GET", "/v1/locks/kept")
    return holders.map(({ token }) => token)
  })

/** Waits for this many voters, and checks that the lock is still held with the same fencing token. */
type ExpectIntact = (voters: number) => Promise<void>

/** The previous chart runs the current image: `npm run check -- upgrade` covers the nodes of that release. */
const installPrevious = async (cluster: Cluster): Promise<ExpectIntact> => {
  unpack(previous, cluster.directory, "deploy/helm")
  const source = join(cluster.directory, "deploy/helm/holdfast")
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

const checkScaling = (step: Step<Cluster>, expectIntact: ExpectIntact): void => {
  const scaleThrough = async (cluster: Cluster, ...sizes: readonly [number, number]) => {
    const uids = async () => (await claims(cluster)).map(({ metadata }) => metadata.uid)
    const before = await uids()
    await scale(cluster, sizes[0])
    if (sizes[0] >= 3) await awaitVoters(cluster, sizes[0])
    await scale(cluster, sizes[1])
    await expectIntact(sizes[1])
    assert.deepEqual(await uids(), before)
  }
  step("an upgrade to five replicas adds two voters", (cluster) =>
    assertHoldersSurvive(cluster, async () => {
      await helm("upgrade", { ...basicValues, replicas: 5 }, "--no-hooks", "--force-conflicts")
      await expectIntact(5)
    }))
  step(
    "scaling from 5 to 3 and back works with the retained volumes",
    (cluster) => assertHoldersSurvive(cluster, () => scaleThrough(cluster, 3, 5))
  )
  step("scaling from 5 to 1 and back keeps the volumes and the lock", (cluster) => scaleThrough(cluster, 1, 5))
  step("scaling from 5 to 0 to 3 leaves three voters, although two pods could not leave", async (cluster) => {
    await killNodes(cluster)
    await scaleThrough(cluster, 0, 3)
  })
  step("scaling from 3 to 0 and back keeps the volumes and the lock", (cluster) => scaleThrough(cluster, 0, 3))
}

const checkVolumes = (step: Step<Cluster>, expectIntact: ExpectIntact): void => {
  const values = { ...basicValues, persistence: { size: "10Gi" } }
  step("an upgrade with another volume size is rejected, unless only the unit differs", async () => {
    await assert.rejects(helm("upgrade", values), /steps to enlarge the volumes/)
    await helm("upgrade", { ...basicValues, persistence: { size: "2048Mi" } }, "--dry-run=server")
  })
  step("the guide's steps enlarge the volumes, and restart no pod", async (cluster) => {
    const before = await podUids(cluster)
    writeFileSync(join(cluster.directory, "my-values.yaml"), JSON.stringify(values))
    await shell(cluster, codeBlock("kubernetes.md", "Enlarge the volumes"))
    await expectIntact(3)
    assert.deepEqual(
      new Set((await claims(cluster)).map(({ spec }) => spec.resources.requests.storage)),
      new Set(["10Gi"])
    )
    assert.deepEqual(await podUids(cluster), before)
  })
  step("a new install with the saved cluster key continues on the retained volumes", async (cluster) => {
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
  step(
    "with a supplied key, empty nodes wait until the Job's command runs beside a pending install",
    async (cluster) => {
      await run("helm", ["uninstall", "holdfast", "--namespace=locks", "--cascade=foreground"])
      await kubectl("wait", "--for=delete", "statefulset/holdfast", "--namespace=locks", timeout)
      await kubectl("delete", "pvc", "--selector=app=holdfast", "--namespace=locks", timeout)
      await kubectl("delete", "configmap/holdfast-initialized", "--namespace=locks")
      const clusterKey = { existingSecret: "holdfast-cluster-key" }
      const installed = helm("install", { ...basicValues, clusterKey }, "--wait", timeout)
      const command = codeBlock("kubernetes.md", "Install with your own key")
      await eventually(async () => {
        const [job] = (await kubectl("get", "jobs", "--namespace=locks", "--output=name")).match(/.*-init-.*/)!
        assert.ok((await kubectl("logs", job, "--namespace=locks")).includes(command.trim()))
      })
      assert.match(await eventually(() => shell(cluster, command)), /^Created cluster/)
      await installed
      assert.match(await initLog(), /Found the cluster/)
    }
  )
}

export const checkOperations = (step: Step<Cluster>): void => {
  let expectIntact: ExpectIntact
  step("helm upgrade from the previous chart with its values keeps the StatefulSet and the lock", async (cluster) => {
    await buildHolders(cluster)
    expectIntact = await installPrevious(cluster)
    await prepareNamespace(cluster)
    await startHolders(cluster)
    const uid = () => kubectl("get", "statefulset/holdfast", "--namespace=locks", "--output=jsonpath={.metadata.uid}")
    const before = await uid()
    await assertHoldersSurvive(cluster, () => helm("upgrade", {}, "--reuse-values", "--wait", timeout))
    await expectIntact(3)
    assert.equal(await uid(), before)
    assert.match(await initLog(), /has had a cluster/)
  })
  checkScaling(step, (voters) => expectIntact(voters))
  checkVolumes(step, (voters) => expectIntact(voters))
}
