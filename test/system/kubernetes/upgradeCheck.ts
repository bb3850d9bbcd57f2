/** Checks that an upgrade restarts no node while another one is down. */
import assert from "node:assert/strict"
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { chart, kubectl, run } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import { basicValues, helm } from "./Release.ts"
import type { Step } from "./Step.ts"

/** Acts as the StatefulSet's controller. */
export const setReadyReplicas = (readyReplicas: number): Promise<string> => {
  const patch = `--patch=${JSON.stringify({ status: { replicas: 3, readyReplicas } })}`
  return kubectl("patch", "statefulset/holdfast", "--namespace=locks", "--subresource=status", patch)
}

const upgrade = (...flags: ReadonlyArray<string>) =>
  run("helm", ["upgrade", "holdfast", chart, "--namespace=locks", "--no-hooks", ...flags])

const storedValues = async (): Promise<object> =>
  JSON.parse(await run("helm", ["get", "values", "holdfast", "--namespace=locks", "--output=json"]))

export const checkUpgradeCheck = (step: Step<ControlPlane>): void => {
  step("an upgrade fails while a node is not ready, and the advised override keeps the release's values", async () => {
    await helm("install", basicValues, "--no-hooks")
    await setReadyReplicas(2)
    const message = await upgrade().then(() => "", String)
    const [, advice = ""] = /only 2 of 3 nodes are ready.* add (.*)/.exec(message) ?? assert.fail(message)
    await upgrade(...advice.split(" "))
    assert.deepEqual(await storedValues(), { ...basicValues, allowUnreadyRevision: 2 })
  })
  step("the override does not apply to the next upgrade", () => assert.rejects(upgrade(), /allowUnreadyRevision=3/))
  step("an upgrade needs no override on Kubernetes 1.37", async ({ directory }) => {
    // With access to a cluster, Helm ignores --kube-version, so a copy of the chart has the version as a constant.
    const render = (version: string) => {
      const copy = join(directory, version)
      cpSync(chart, copy, { recursive: true })
      const file = join(copy, "templates/statefulset.yaml")
      writeFileSync(file, readFileSync(file, "utf8").replace(".Capabilities.KubeVersion.Version", `"v${version}"`))
      return run("helm", ["upgrade", "holdfast", copy, "--namespace=locks", "--dry-run=server"])
    }
    await assert.rejects(render("1.36.9"), /only 2 of 3 nodes are ready/)
    await render("1.37.0-gke.1")
  })
  step("an upgrade needs no override once all nodes are ready", async () => {
    await setReadyReplicas(3)
    await upgrade()
    await run("helm", ["uninstall", "holdfast", "--namespace=locks"])
  })
}
