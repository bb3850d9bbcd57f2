/** The fields of Kubernetes objects that the check reads. */

export interface Metadata {
  readonly name: string
  readonly namespace: string
  readonly uid: string
  readonly labels?: Readonly<Record<string, string>>
  readonly annotations?: Readonly<Record<string, string>>
  readonly deletionTimestamp?: string
}

export interface List<A> {
  readonly items: ReadonlyArray<A>
}

/** A ConfigMap or a Secret. */
export interface Data {
  readonly data?: Readonly<Record<string, string>>
}

export interface Selection {
  readonly name: string
  readonly items?: ReadonlyArray<{ readonly key: string; readonly path: string }>
}

export interface VolumeSource {
  readonly configMap?: Selection
  readonly secret?: Pick<Selection, "items"> & { readonly secretName: string }
  readonly serviceAccountToken?: { readonly audience?: string; readonly path: string }
  readonly downwardAPI?: { readonly items: ReadonlyArray<{ readonly path: string; readonly fieldRef: FieldRef }> }
  readonly projected?: { readonly sources: ReadonlyArray<VolumeSource> }
  readonly persistentVolumeClaim?: { readonly claimName: string }
  readonly emptyDir?: object
}

export interface FieldRef {
  readonly fieldPath: string
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string }
}

export interface Claim {
  readonly metadata: Metadata
  readonly spec: { readonly resources: { readonly requests: { readonly storage: string } } }
  readonly status: { readonly phase: string }
}

export interface Container {
  readonly name: string
  readonly image: string
  readonly command: ReadonlyArray<string>
  readonly env?: ReadonlyArray<
    { readonly name: string; readonly value?: string; readonly valueFrom?: { readonly fieldRef: FieldRef } }
  >
  readonly ports?: ReadonlyArray<{ readonly name: string; readonly containerPort: number }>
  readonly readinessProbe?: Probe
  readonly startupProbe?: Probe
  readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: ReadonlyArray<string> } } }
  readonly volumeMounts?: ReadonlyArray<{ readonly name: string; readonly mountPath: string }>
}

export interface Pod {
  readonly metadata: Metadata
  readonly spec: {
    readonly containers: readonly [Container]
    readonly nodeName?: string
    readonly restartPolicy: "Always" | "Never"
    readonly terminationGracePeriodSeconds: number
    readonly serviceAccountName: string
    readonly securityContext: { readonly runAsUser: number }
    readonly volumes?: ReadonlyArray<VolumeSource & { readonly name: string }>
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
