/** A Kubernetes cluster on loopback: the real API server and controllers, and a substitute for the kubelet. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { connect, createServer } from "node:net"
import { pipeline } from "node:stream"
import { startApiServer } from "../ApiServer.ts"
import { eventually, run } from "../Commands.ts"
import { Kubelet, podNetwork } from "./Kubelet.ts"
import type { Machine } from "./Sandbox.ts"

export interface Cluster extends Machine {
  readonly kubelet: Kubelet
}

/** The release is installed in `locks`, and its clients run in `billing`. */
const namespaces = ["locks", "billing"]

const controllers = [
  "statefulset",
  "job",
  "endpoint",
  "disruption",
  "serviceaccount",
  "root-ca-cert-publisher",
  "garbagecollector",
  "pvc-protection"
]

const storageClass = {
  metadata: { name: "standard", annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
  provisioner: "example.com/directory",
  allowVolumeExpansion: true
}

/** Relays a port of 127.0.0.1, as a Service or `kubectl port-forward` does. */
export const forward = async (port: number, toHost: string, toPort: number): Promise<void> => {
  const target = { host: toHost, port: toPort, localAddress: "127.0.0.1" }
  const server = createServer((socket) => pipeline(socket, connect(target), socket, () => {}))
  await once(server.listen(port, "127.0.0.1"), "listening")
}

export const kubectl = (...args: ReadonlyArray<string>): Promise<string> => run("kubectl", args)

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

export const startCluster = async (directory: string): Promise<Cluster> => {
  await run("ip", ["address", "add", podNetwork, "dev", "lo"])
  const api = await startApiServer({ issuer: "https://kubernetes.default.svc.cluster.local" })
  process.env["KUBECONFIG"] = api.kubeconfig
  await forward(443, "127.0.0.1", Number(new URL(api.url).port))
  spawn("kube-controller-manager", [
    `--kubeconfig=${api.kubeconfig}`,
    `--root-ca-file=${api.caFile}`,
    `--controllers=${controllers.join()}`,
    "--leader-elect=false",
    "--secure-port=0"
  ], { stdio: "ignore" })
  const types = ["ServiceMonitor", "PrometheusRule"].map((kind) =>
    api.request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", operatorType(kind))
  )
  // The API server rejects pods that violate the strictest Pod Security Standard.
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" }
  const created = namespaces.map(async (name) => {
    await api.request("POST", "/api/v1/namespaces", { metadata: { name, labels } })
    await eventually(() => api.request("GET", `/api/v1/namespaces/${name}/serviceaccounts/default`))
  })
  await Promise.all([...types, ...created, api.request("POST", "/apis/storage.k8s.io/v1/storageclasses", storageClass)])
  return { api, directory, kubelet: new Kubelet({ api, directory }, namespaces) }
}
