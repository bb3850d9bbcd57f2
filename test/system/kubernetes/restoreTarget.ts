/** With a real API server: a restore changes only the StatefulSet that it inspected, and keeps its claims. */
import { NodeServices } from "@effect/platform-node"
import { Effect } from "effect"
import assert from "node:assert/strict"
import { mkdirSync, writeFileSync } from "node:fs"
import { delimiter, dirname, join } from "node:path"
import { vi } from "vitest"
import { connect } from "../../../src/cli/kubernetes/Kubectl.ts"
import { find } from "../../../src/cli/kubernetes/StatefulSet.ts"
import { find as findProgram } from "../../support/Process.ts"
import { kubectl, run, timeoutSeconds } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import type { Step } from "./Step.ts"

const claimSpec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } }

const create = ({ api }: ControlPlane, name: string, whenScaled = "Retain"): Promise<unknown> =>
  api.request("POST", "/apis/apps/v1/namespaces/default/statefulsets", {
    metadata: { name },
    spec: {
      replicas: 3,
      selector: { matchLabels: { app: name } },
      persistentVolumeClaimRetentionPolicy: { whenScaled },
      template: {
        metadata: { labels: { app: name } },
        spec: { containers: [{ name: "holdfast", image: "none" }], volumes: [{ name: "tmp", emptyDir: {} }] }
      },
      volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claimSpec }]
    }
  })

const connected = connect({ namespace: "default", context: null, timeoutMillis: timeoutSeconds * 1000 })

/** Inspects a StatefulSet, and returns the function that scales it to zero. */
const inspect = async (name: string): Promise<() => Promise<void>> => {
  const installation = await connected.pipe(
    Effect.flatMap((client) => find(client, name, ".")),
    Effect.provide(NodeServices.layer),
    Effect.runPromise
  )
  return () => Effect.runPromise(Effect.asVoid(installation.scale(0)))
}

const replicas = (name: string): Promise<string> =>
  kubectl("get", "statefulset", name, "--output=jsonpath={.spec.replicas}")

export const checkRestoreTarget = (step: Step<ControlPlane>): void => {
  step("a restore keeps its context when another terminal switches the current one", async (plane) => {
    await create(plane, "switched")
    const stop = await inspect("switched")
    await kubectl("config", "set-credentials", "other", "--token=invalid")
    await kubectl("config", "set-context", "other", "--cluster=test", "--user=other")
    await kubectl("config", "use-context", "other")
    await stop().finally(() => kubectl("config", "use-context", "test"))
    assert.equal(await replicas("switched"), "0")
  })
  step("a restore deletes objects although kubectl's preferences ask for a confirmation", async ({ directory }) => {
    const defaults = [{ command: "delete", options: [{ name: "interactive", default: "true" }] }]
    const file = join(directory, ".kube/kuberc")
    mkdirSync(dirname(file))
    writeFileSync(file, JSON.stringify({ apiVersion: "kubectl.config.k8s.io/v1beta1", kind: "Preference", defaults }))
    await kubectl("create", "configmap", "doomed")
    const remaining = () => kubectl("get", "configmap/doomed", "--ignore-not-found", "--output=name")
    vi.stubEnv("HOME", directory)
    // Preferences need kubectl 1.34, like the one next to the API server. The machine may also have an older one.
    vi.stubEnv("PATH", [dirname(findProgram("kube-apiserver")!), process.env["PATH"]].join(delimiter))
    try {
      await kubectl("delete", "configmap/doomed")
      assert.notEqual(await remaining(), "")
      await Effect.runPromise(Effect.flatMap(connected, (client) => client.run(["delete", "configmap/doomed"])))
      assert.equal(await remaining(), "")
    } finally {
      vi.unstubAllEnvs()
    }
  })
  step("a restore does not scale another StatefulSet with the same name", async (plane) => {
    await create(plane, "recreated")
    const stop = await inspect("recreated")
    await kubectl("delete", "statefulset/recreated")
    await create(plane, "recreated")
    await assert.rejects(stop, /is not the one that this command inspected/)
    assert.equal(await replicas("recreated"), "3")
  })
  step("a restore scales down a StatefulSet that deletes its claims only after the suggested patch", async (plane) => {
    await create(plane, "deleting", "Delete")
    const stop = await inspect("deleting")
    const message = await stop().then(() => "", String)
    assert.equal(await replicas("deleting"), "3")
    await run("sh", ["-c", message.split("\n").at(-1)!])
    await stop()
    assert.equal(await replicas("deleting"), "0")
  })
  step("a restore does not scale down while a pod owns a claim", async (plane) => {
    await create(plane, "owned")
    const ownerReferences = [{ apiVersion: "v1", kind: "Pod", name: "owned-0", uid: crypto.randomUUID() }]
    const claim = { metadata: { name: "data-owned-0", ownerReferences }, spec: claimSpec }
    await plane.api.request("POST", "/api/v1/namespaces/default/persistentvolumeclaims", claim)
    await assert.rejects(await inspect("owned"), /would delete data-owned-0/)
  })
}
