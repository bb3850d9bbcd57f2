/** Local volumes in the cluster's directory. Each is used once, and belongs to root like a new disk. */
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { eventually } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import type { Claim } from "./Objects.ts"

const accessModes = ["ReadWriteOnce"]

const storageClass = {
  metadata: { name: "local", annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
  provisioner: "kubernetes.io/no-provisioner",
  allowVolumeExpansion: true
}

const nodeAffinity = {
  required: { nodeSelectorTerms: [{ matchExpressions: [{ key: "kubernetes.io/os", operator: "Exists" }] }] }
}

export const createVolumes = async ({ api, directory }: ControlPlane): Promise<void> => {
  await api.request("POST", "/apis/storage.k8s.io/v1/storageclasses", storageClass)
  await Promise.all(Array.from({ length: 24 }, (_, number) => {
    const name = `volume-${number}`
    const local = { path: join(directory, name) }
    mkdirSync(join(local.path, "lost+found"), { recursive: true, mode: 0o700 })
    const spec = { storageClassName: "local", accessModes, capacity: { storage: "10Gi" }, local, nodeAffinity }
    return api.request("POST", "/api/v1/persistentvolumes", { metadata: { name }, spec })
  }))
}

const claims = "/api/v1/namespaces/locks/persistentvolumeclaims"

/** Waits until a claim is bound, and returns the directory of its volume. */
export const claimDirectory = ({ api, directory }: ControlPlane, name: string): Promise<string> =>
  eventually(async () => {
    const { volumeName } = (await api.request<Claim>("GET", `${claims}/${name}`)).spec
    if (volumeName === undefined) throw new Error(`${name} is not bound`)
    return join(directory, volumeName)
  })

export const createClaim = async (cluster: ControlPlane, name: string): Promise<string> => {
  const spec = { accessModes, resources: { requests: { storage: "1Gi" } } }
  await cluster.api.request("POST", claims, { metadata: { name }, spec })
  return await claimDirectory(cluster, name)
}
