/** Checks that the init Job may create a cluster only with a key that the same installation has generated. */
import assert from "node:assert/strict"
import { kubectl, run } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import { basicValues, helm } from "./Release.ts"
import type { Step } from "./Step.ts"
import { setReadyReplicas } from "./upgradeCheck.ts"

/** Installs or upgrades the release, and returns whether its init Job may create a cluster. */
const mayCreate = async (command: "install" | "upgrade", values: object = basicValues): Promise<boolean> => {
  await helm(command, values, "--no-hooks")
  await setReadyReplicas(3)
  const manifest = await run("helm", ["get", "manifest", "holdfast", "--namespace=locks"])
  return JSON.parse(/name: IS_KEY_GENERATED, value: "(\w+)"/.exec(manifest)![1]!)
}

const uninstall = () => run("helm", ["uninstall", "holdfast", "--namespace=locks"])

export const checkAutomaticInit = (step: Step<ControlPlane>): void => {
  step("an install that generates its key may create the cluster, and so may an upgrade that repairs it", async () => {
    await kubectl("delete", "secret", "holdfast-cluster-key", "--namespace=locks", "--ignore-not-found")
    assert.deepEqual([await mayCreate("install"), await mayCreate("upgrade")], [true, true])
  })
  step("an install that finds an earlier key creates no cluster, and neither does its upgrade", async () => {
    await uninstall()
    assert.deepEqual([await mayCreate("install"), await mayCreate("upgrade")], [false, false])
  })
  step("an install with a supplied key creates no cluster, even if the Secret does not exist yet", async () => {
    await uninstall()
    assert.equal(await mayCreate("install", { ...basicValues, clusterKey: { existingSecret: "supplied" } }), false)
    await uninstall()
  })
}
