/** The pods of an application that uses the release. */
import assert from "node:assert/strict"
import { parse } from "yaml"
import { image } from "../deploy/Image.ts"
import type { Cluster } from "./Cluster.ts"
import { eventually, kubectl } from "./Commands.ts"
import { codeBlock, shell } from "./Guide.ts"
import type { Pod } from "./Objects.ts"

export const prepareNamespace = async (cluster: Cluster): Promise<void> => {
  await kubectl("create", "serviceaccount", "worker", "--namespace=billing")
  await shell(cluster, codeBlock("kubernetes.md", "Connect a pod"))
}

/** With these mounts, a pod can run the machine's programs. */
export const machinePrograms = ["/usr/bin", "/usr/lib"]

/** On a busy machine, a command may time out while it connects, and exit with 69. */
const retryWhileUnavailable = `holdfast() {
  until command holdfast "$@"; do code=$?; [ $code = 69 ] || return $code; done
}`

interface Template {
  readonly metadata: object
  readonly spec: { containers: [{ volumeMounts: Array<object> }]; volumes: Array<object> }
}

/**
 * Starts an application pod from the template in docs/operate/kubernetes.md: with only its token and the cluster's
 * certificate. `mounts` are directories of the machine, which the pod can read at the same paths.
 */
export const startClient = async (
  { api }: Cluster,
  name: string,
  script: string,
  mounts: ReadonlyArray<string> = []
): Promise<void> => {
  const { metadata, spec }: Template = parse(codeBlock("kubernetes.md", "Connect a pod", "yaml"))
  const [container] = spec.containers
  for (const [number, path] of mounts.entries()) {
    container.volumeMounts.push({ name: `host-${number}`, mountPath: path, readOnly: true })
    spec.volumes.push({ name: `host-${number}`, hostPath: { path } })
  }
  await api.request("POST", "/api/v1/namespaces/billing/pods", {
    metadata: { ...metadata, name },
    spec: {
      ...spec,
      restartPolicy: "Never",
      terminationGracePeriodSeconds: 1,
      automountServiceAccountToken: false,
      securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: "RuntimeDefault" } },
      containers: [{
        ...container,
        name,
        image,
        imagePullPolicy: "Never",
        resources: { requests: { cpu: "100m" } },
        command: ["sh", "-ec", `exec 2>&1\n${retryWhileUnavailable}\n${script}`],
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } }
      }]
    }
  })
}

export const logOf = ({ api }: Cluster, name: string): Promise<string> =>
  api.request("GET", `/api/v1/namespaces/billing/pods/${name}/log`)

/** Waits until the pod has exited, and returns its exit code and log. */
export const outcome = (cluster: Cluster, name: string): Promise<{ readonly code: number; readonly log: string }> =>
  eventually(async () => {
    const { status } = await cluster.api.request<Pod>("GET", `/api/v1/namespaces/billing/pods/${name}`)
    const code = status.containerStatuses?.[0].state.terminated?.exitCode ?? assert.fail(`${name} is running`)
    return { code, log: await logOf(cluster, name) }
  })
