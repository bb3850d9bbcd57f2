/** Applies the plain manifests over those of the last release. Their pods are tested by `npm run check -- deploy`. */
import assert from "node:assert/strict"
import { join } from "node:path"
import { released } from "../../../test/support/Release.ts"
import { root, run } from "../Commands.ts"
import { type Cluster, kubectl } from "./Cluster.ts"
import type { List } from "./Objects.ts"
import { step } from "./Step.ts"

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

export const checkPlainManifests = async ({ directory }: Cluster): Promise<void> => {
  const { commit, version } = released.third
  const archive = join(directory, "released.tar")
  const hasRelease = await run("git", ["-C", root, "archive", "--output", archive, commit, "deploy/kubernetes"])
    .then(() => true, () => false)
  if (!hasRelease) {
    console.log(`Not checked: the update from ${version}, because this clone lacks that commit.`)
    return await step("the plain manifests apply", () => apply(root))
  }
  await step(`the plain manifests apply over ${version}, and keep its objects, selectors and claims`, async () => {
    await run("tar", ["-xf", archive, "-C", directory])
    await apply(directory)
    const before = await identities()
    assert.equal(before.length, 6)
    await apply(root)
    assert.deepEqual(await identities(), before)
  })
}
