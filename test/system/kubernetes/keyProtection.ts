/** Checks that no Helm command replaces or deletes the cluster key. */
import assert from "node:assert/strict"
import { kubectl, run } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import { basicValues, helm, secret } from "./Release.ts"
import type { Step } from "./Step.ts"
import { setReadyReplicas } from "./upgradeCheck.ts"

export const checkKeyProtection = (step: Step<ControlPlane>): void => {
  const name = "holdfast-cluster-key"
  step("a key rendered without cluster access cannot replace the installed key", async () => {
    await helm("install", basicValues, "--no-hooks")
    await setReadyReplicas(3)
    const rendered = await helm("template", basicValues, "--show-only=templates/cluster-key.yaml")
    await assert.rejects(run("kubectl", ["apply", "--namespace=locks", "--filename=-"], rendered), /immutable/)
  })
  step(
    "an upgrade that adds a host name fails, because the certificate cannot change",
    () =>
      Promise.all(["new.example.com", "example.com", "locks.example"].map((host) =>
        assert.rejects(
          helm("upgrade", { ...basicValues, clusterKey: { extraHosts: [host] } }),
          /rotate the cluster key/
        )
      ))
  )
  step("the cluster key survives an uninstall and a new install", async (cluster) => {
    const key = await secret(cluster, name)
    await run("helm", ["uninstall", "holdfast", "--namespace=locks"])
    await helm("install", basicValues, "--no-hooks")
    await setReadyReplicas(3)
    assert.deepEqual(await secret(cluster, name), key)
  })
  step("an upgrade fails instead of generating a new key if the Secret was deleted", async () => {
    await kubectl("delete", "secret", name, "--namespace=locks")
    await assert.rejects(helm("upgrade", basicValues, "--no-hooks"), /restore the Secret/)
  })
}
