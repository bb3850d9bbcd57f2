/** The fields of Kubernetes objects that the tests read. */
import type { ApiClient } from "../../support/servers/KubernetesApi.ts"

export interface Metadata {
  readonly name: string
  readonly namespace: string
  readonly uid: string
  readonly labels?: Readonly<Record<string, string>>
  readonly annotations?: Readonly<Record<string, string>>
}

export interface List<A> {
  readonly items: ReadonlyArray<A>
}

/** The keys of a ConfigMap or a Secret, decoded. */
export const readData = async (
  api: ApiClient,
  namespace: string,
  kind: "configmaps" | "secrets",
  name: string
): Promise<Readonly<Record<string, string>>> => {
  const path = `/api/v1/namespaces/${namespace}/${kind}/${name}`
  const { data = {} } = await api.request<{ data?: Record<string, string> }>("GET", path)
  return kind === "secrets" ? Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)])) : data
}

export interface Claim {
  readonly metadata: Metadata
  readonly spec: {
    readonly volumeName?: string
    readonly resources: { readonly requests: { readonly storage: string } }
  }
}

export interface Pod {
  readonly metadata: Metadata
  readonly status: {
    readonly podIP?: string
    readonly containerStatuses?: readonly [{
      readonly containerID: string
      readonly state: { readonly terminated?: { readonly exitCode: number } }
    }]
  }
}

export interface Endpoints {
  readonly metadata: Metadata
  readonly subsets?: ReadonlyArray<{
    readonly addresses?: ReadonlyArray<{ readonly ip: string; readonly hostname?: string }>
    readonly ports: ReadonlyArray<{ readonly name: string; readonly port: number }>
  }>
}

export interface ServiceMonitor {
  readonly metadata: Metadata
  readonly spec: {
    readonly selector: { readonly matchLabels: Readonly<Record<string, string>> }
    readonly jobLabel: string
    readonly endpoints: readonly [{
      readonly port: string
      readonly interval: string
      readonly scheme: string
      readonly authorization: { readonly credentials: KeyRef }
      readonly tlsConfig: { readonly serverName: string; readonly ca: { readonly configMap: KeyRef } }
    }]
  }
}

interface KeyRef {
  readonly name: string
  readonly key: string
}
