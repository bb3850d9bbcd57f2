/** Applies the plain manifests over those of an early release. Their pods are tested by `npm run check -- deploy`. */
import assert from "node:assert/strict"
import { join } from "node:path"
import { released, unpack } from "../../support/Release.ts"
import { kubectl, root } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import type { List } from "./Objects.ts"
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
  const { version } = released["0.1.0+5a4fc2e"]
  step(`the plain manifests apply over ${version}, and keep its objects, selectors and claims`, async (cluster) => {
    unpack(released["0.1.0+5a4fc2e"], cluster.directory, "deploy/kubernetes")
    await apply(cluster.directory)
    const before = await identities()
    assert.equal(before.length, 6)
    await apply(root)
    assert.deepEqual(await identities(), before)
  })
}
