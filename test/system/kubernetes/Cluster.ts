/**
 * A real Kubernetes cluster of one machine, with a kubelet, containerd, kube-proxy and CoreDNS, and with the image of
 * the Dockerfile. `cluster/start.sh` isolates it, so the tests reach it only through forwarded ports.
 */
import { Effect, Scope } from "effect"
import { once } from "node:events"
import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { type AddressInfo, connect, createServer } from "node:net"
import { join } from "node:path"
import { pipeline } from "node:stream"
import { keepOnFailure } from "../../support/Logs.ts"
import { podman } from "../../support/Podman.ts"
import { file } from "../../support/Prerequisite.ts"
import { start, untilPrints } from "../../support/Process.ts"
import { kubeconfigOf, makeClient, newSigningKey } from "../../support/servers/KubernetesApi.ts"
import { tempDir } from "../../support/TempDir.ts"
import * as Image from "../deploy/Image.ts"
import { kubectl, timeoutSeconds } from "./Commands.ts"
import { type ControlPlane, prepare } from "./ControlPlane.ts"
import { createVolumes } from "./Volumes.ts"

export interface Cluster extends ControlPlane {
  /** Closes when the cluster stops. */
  readonly scope: Scope.Scope
  /** Returns a loopback port that leads to this `host:port` in the cluster. */
  readonly forward: (address: string) => Promise<number>
}

export const clusterPrerequisites = [
  ...Image.prerequisites,
  ..."containerd coredns ctr etcd helm ip iptables kubectl kubelet".split(" "),
  ..."kube-apiserver kube-controller-manager kube-proxy kube-scheduler".split(" "),
  file("/usr/lib/cni/bridge")
]

const apiAddress = "10.244.0.1:6443"

/** Relays a loopback port to one of the gateway's Unix sockets. */
const listen = Effect.fnUntraced(function*(path: string) {
  const server = createServer((socket) => pipeline(socket, connect({ path }), socket, () => {}))
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  return (server.address() as AddressInfo).port
})

/** The logs of the Kubernetes servers, and then those of the pods. */
const logsOf = (directory: string): string =>
  ["log/*.log", "log/pods/*/*/*.log"].flatMap((pattern) => globSync(join(directory, pattern)))
    .map((path) => `--- ${path}\n${readFileSync(path, "utf8")}`).join("\n")

export const startCluster = Effect.gen(function*() {
  const [scope, directory, token] = [yield* Scope.Scope, yield* tempDir, crypto.randomUUID()]
  const api = makeClient(`https://localhost:${yield* listen(join(directory, apiAddress))}`, directory, token)
  cpSync(join(import.meta.dirname, "cluster"), directory, { recursive: true })
  writeFileSync(join(directory, "internal.kubeconfig"), kubeconfigOf(`https://${apiAddress}`, api.caFile, token))
  writeFileSync(join(directory, "signing.pem"), newSigningKey())
  yield* Image.buildImage
  yield* podman("save", "--multi-image-archive", "--output", join(directory, "images.tar"), Image.base, Image.image)
  const command = [process.execPath, join(import.meta.dirname, "gateway/main.ts")]
  const gateway = yield* start(["bash", join(directory, "start.sh"), directory, ...command], { stopSignal: "SIGTERM" })
  yield* keepOnFailure("kubernetes", () => logsOf(directory))
  const open = (address: string) =>
    Effect.andThen(gateway.write(`${address}\n`), untilPrints(gateway, new RegExp(address), timeoutSeconds * 1000))
  const ports = new Map<string, Promise<number>>()
  const forward = (address: string) => {
    const opened = Scope.provide(Effect.andThen(open(address), listen(join(directory, address))), scope)
    if (!ports.has(address)) ports.set(address, Effect.runPromise(opened))
    return ports.get(address)!
  }
  yield* open(apiAddress)
  const cluster: Cluster = { api, directory, forward, scope }
  yield* Effect.promise(async () => {
    await Promise.all([prepare(cluster), createVolumes(cluster)])
    // The pods of the clients mount the machine's programs.
    await kubectl("label", "namespace/billing", "pod-security.kubernetes.io/enforce-")
  })
  return cluster
})
