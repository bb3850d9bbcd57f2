/** Installs and upgrades the plain manifests. `npm run check -- deploy` tests the lifecycle of their pods. */
import assert from "node:assert/strict"
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parse } from "yaml"
import { previous, unpack } from "../../support/Release.ts"
import { image } from "../deploy/Image.ts"
import type { Cluster } from "./Cluster.ts"
import { kubectl, root } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import { codeBlock, shell } from "./Guide.ts"
import type { List } from "./Objects.ts"
import { scale, timeout } from "./Release.ts"
import type { Step } from "./Step.ts"

const apply = async (project: string): Promise<void> => {
  const manifests = join(project, "deploy/kubernetes")
  await kubectl("apply", "--validate=strict", "--kustomize", manifests)
  await kubectl("apply", "--namespace=holdfast", "--filename", join(manifests, "monitor.yaml"))
}

const kinds = "statefulsets,services,poddisruptionbudgets,networkpolicies,servicemonitors,secrets"

/** The objects, and the fields that identify their pods and volumes. */
const identities = async (): Promise<ReadonlyArray<object>> => {
  const { items }: List<{ kind: string; metadata: { uid: string }; spec?: Readonly<Record<string, unknown>> }> = JSON
    .parse(await kubectl("get", kinds, "--namespace=holdfast", "--output=json"))
  return items.map(({ kind, metadata: { uid }, spec = {} }) => {
    const { podSelector, selector, volumeClaimTemplates } = spec
    return { kind, uid, podSelector, selector, volumeClaimTemplates }
  })
}

export const checkPlainManifests = (step: Step<ControlPlane>): void => {
  step("the plain manifests apply over the previous ones, and keep their objects and claims", async (cluster) => {
    unpack(previous, cluster.directory, "deploy/kubernetes")
    await apply(cluster.directory)
    const before = await identities()
    assert.equal(before.length, 6)
    await apply(root)
    assert.deepEqual(await identities(), before)
  })
}

/** Copies the manifests, with the local image, for a single machine. */
const customize = (directory: string): void => {
  cpSync(join(root, "deploy/kubernetes"), directory, { recursive: true })
  const file = join(directory, "kustomization.yaml")
  const { patches, ...kustomization } = parse(readFileSync(file, "utf8"))
  const pod = "/spec/template/spec"
  const patch = (kind: string, operation: object) => ({ target: { kind }, patch: JSON.stringify([operation]) })
  patches.push(
    patch("StatefulSet|Job", { op: "add", path: `${pod}/containers/0/imagePullPolicy`, value: "Never" }),
    patch("StatefulSet", { op: "remove", path: `${pod}/affinity` })
  )
  writeFileSync(file, JSON.stringify({ ...kustomization, patches, images: [{ name: "holdfast", newName: image }] }))
}

export const checkPlainInstall = (step: Step<Cluster>): void => {
  step(
    "the guide's commands create a cluster from the plain manifests, and the init Job disappears",
    async (cluster) => {
      // The machine may lack the CPU that two installations request.
      await scale(cluster, 0)
      customize(join(cluster.directory, "plain/deploy/kubernetes"))
      assert.match(
        await shell(cluster, `cd plain\n${codeBlock("kubernetes.md", "Plain Kubernetes manifests")}`),
        /leader/
      )
      await kubectl("wait", "--for=delete", "jobs", "--all", "--namespace=holdfast", timeout)
      await kubectl("get", "configmap/holdfast-initialized", "--namespace=holdfast")
    }
  )
}
