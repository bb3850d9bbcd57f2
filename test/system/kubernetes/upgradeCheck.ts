/** Checks that an upgrade restarts no node while another one is down. */
import assert from "node:assert/strict"
import { kubectl, run } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import { basicValues, helm } from "./Release.ts"
import type { Step } from "./Step.ts"

/** Acts as the StatefulSet's controller. */
export const setReadyReplicas = (readyReplicas: number): Promise<string> => {
  const patch = `--patch=${JSON.stringify({ status: { replicas: 3, readyReplicas } })}`
  return kubectl("patch", "statefulset/holdfast", "--namespace=locks", "--subresource=status", patch)
}

const upgrade = (...flags: ReadonlyArray<string>) => helm("upgrade", {}, "--reuse-values", "--no-hooks", ...flags)

export const checkUpgradeCheck = (step: Step<ControlPlane>): void => {
  step("an upgrade fails while a node is not ready, and its override does not apply to the next one", async () => {
    await helm("install", basicValues, "--no-hooks")
    await setReadyReplicas(2)
    await assert.rejects(upgrade(), /only 2 of 3 nodes are ready.*--set allowUnreadyRevision=2/)
    await upgrade("--set=allowUnreadyRevision=2")
    await assert.rejects(upgrade(), /allowUnreadyRevision=3/)
  })
  step("an upgrade needs no override once all nodes are ready", async () => {
    await setReadyReplicas(3)
    await upgrade()
    await run("helm", ["uninstall", "holdfast", "--namespace=locks"])
  })
}
