/** The objects that the chart expects in a Kubernetes cluster, and an API server for the tests that need no pods. */
import { Effect } from "effect"
import { join } from "node:path"
import { type ApiClient, startApiServer } from "../../support/servers/KubernetesApi.ts"
import { tempDir } from "../../support/TempDir.ts"

export interface ControlPlane {
  readonly api: ApiClient
  /** For the files of the tests. */
  readonly directory: string
}

/** The Prometheus Operator's resource types, without their schemas. `rendering.ts` validates the objects instead. */
const operatorType = (kind: string): object => ({
  metadata: { name: `${kind.toLowerCase()}s.monitoring.coreos.com` },
  spec: {
    group: "monitoring.coreos.com",
    scope: "Namespaced",
    names: { kind, plural: `${kind.toLowerCase()}s` },
    versions: [{
      name: "v1",
      served: true,
      storage: true,
      schema: { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } }
    }]
  }
})

/** The release is installed in `locks`, and its clients run in `billing`. */
export const prepare = async ({ api, directory }: ControlPlane): Promise<void> => {
  // These stay set after the suite, so that no command can reach the user's own cluster.
  process.env["KUBECONFIG"] = api.kubeconfig
  process.env["KUBECACHEDIR"] = join(directory, "cache")
  const types = ["ServiceMonitor", "PrometheusRule"].map((kind) =>
    api.request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", operatorType(kind))
  )
  // The API server rejects pods that violate the strictest Pod Security Standard.
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" }
  const namespaces = ["locks", "billing"].map((name) =>
    api.request("POST", "/api/v1/namespaces", { metadata: { name, labels } })
  )
  await Promise.all([...types, ...namespaces])
}

export const startControlPlane = Effect.tap(
  Effect.all({ api: startApiServer(), directory: tempDir }),
  (started) => Effect.promise(() => prepare(started))
)
