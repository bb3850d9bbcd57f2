/**
 * A substitute for the scheduler, the kubelet and DNS. It runs the pods that the real controllers create, probes their
 * readiness and reports their status, so that Helm's waits, hooks and tests and rolling updates work unchanged.
 *
 * A deleted pod runs its preStop hook and then gets SIGTERM. Resource limits, liveness probes, network policies and
 * updates of mounted volumes are not implemented.
 */
import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { openSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Readable } from "node:stream"
import { json } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"
import { run } from "../Commands.ts"
import type { Claim, Endpoints, List, Pod, Probe } from "./Objects.ts"
import { execScript, type Machine, prepareSandbox } from "./Sandbox.ts"

/** The API server rejects endpoints in 127.0.0.0/8, so the loopback interface gets these addresses too. */
export const podNetwork = "10.244.0.0/24"

interface Running {
  readonly pod: Pod
  readonly child: ChildProcess
  /** The container's main process. */
  readonly pid: number
  isTerminating?: boolean
  /** The status that the API server last accepted, as JSON. */
  reported?: string
}

export class Kubelet {
  /** If false, a deleted pod is killed at once, as on a machine that has failed. */
  isGraceful = true
  readonly #machine: Machine
  readonly #namespaces: ReadonlyArray<string>
  /** By pod name. A pod that is replaced keeps its address. */
  readonly #addresses = new Map<string, string>()
  readonly #running = new Map<string, Running>()
  #hosts = ""
  #isOn = true
  /** Errors are retried, because a conflict or a missing Secret is temporary. */
  #lastError: unknown = "none"

  /** Starts running the pods of these namespaces. Pod names must be unique across them. */
  constructor(machine: Machine, namespaces: ReadonlyArray<string>) {
    this.#machine = machine
    this.#namespaces = namespaces
    void this.#loop()
  }

  address(name: string): string {
    if (!this.#addresses.has(name)) this.#addresses.set(name, `10.244.0.${this.#addresses.size + 1}`)
    return this.#addresses.get(name)!
  }

  log(name: string): string {
    return readFileSync(this.#logFile(name), "utf8")
  }

  /** Null until the pod's container has exited. */
  exitCode(name: string): number | null {
    return this.#running.get(name)?.child.exitCode ?? null
  }

  /** The end of each pod's log, to explain a failure. */
  diagnosis(): string {
    const logs = [...this.#running.keys()].map((name) => `--- ${name}\n${this.log(name).slice(-2500)}`)
    return [...logs, `--- last error of the kubelet: ${this.#lastError}`].join("\n")
  }

  /** Kills all pods without reporting it, as when the machines lose power. */
  powerOff(): void {
    this.#isOn = false
    for (const { child } of this.#running.values()) child.kill("SIGKILL")
  }

  /** The script that runs a command in the pod. */
  execFile(name: string): string {
    return join(this.#machine.directory, `${name}.exec`)
  }

  #logFile(name: string): string {
    return join(this.#machine.directory, `${name}.log`)
  }

  async #loop(): Promise<void> {
    await this.#sync().catch((error) => this.#lastError = error)
    await setTimeout(400)
    if (this.#isOn) void this.#loop()
  }

  async #list<A>(kind: string): Promise<ReadonlyArray<A>> {
    const lists = this.#namespaces.map((namespace) =>
      this.#machine.api.request<List<A>>("GET", `/api/v1/namespaces/${namespace}/${kind}`)
    )
    return (await Promise.all(lists)).flatMap(({ items }) => items)
  }

  async #sync(): Promise<void> {
    const [pods, endpoints] = await Promise.all([this.#list<Pod>("pods"), this.#list<Endpoints>("endpoints")])
    const hosts = hostsOf(endpoints)
    if (hosts !== this.#hosts) writeFileSync(join(this.#machine.directory, "hosts"), this.#hosts = hosts)
    const uids = new Set(pods.map(({ metadata }) => metadata.uid))
    const deleted = [...this.#running.values()].filter(({ pod }) => !uids.has(pod.metadata.uid))
    await Promise.all(deleted.map((running) => this.#remove(running)))
    await Promise.all(pods.map((pod) => this.#syncPod(pod).catch((error) => this.#lastError = error)))
    const claims = await this.#list<Claim>("persistentvolumeclaims")
    await Promise.all(claims.filter(({ status }) => status.phase !== "Bound").map((claim) => this.#bind(claim)))
  }

  /** Only a bound claim can be enlarged. */
  async #bind(claim: Claim): Promise<void> {
    const { metadata: { name, namespace }, spec } = claim
    const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}/status`
    await this.#machine.api.request("PUT", path, {
      ...claim,
      status: { phase: "Bound", capacity: spec.resources.requests }
    })
  }

  async #start(pod: Pod): Promise<void> {
    const { name } = pod.metadata
    const args = await prepareSandbox(this.#machine, pod, this.address(name))
    if (!this.#isOn) return
    const log = openSync(this.#logFile(name), "a")
    const child = spawn("bwrap", ["--info-fd", "3", ...args], { stdio: ["ignore", log, log, "pipe"] })
    const { "child-pid": pid } = await json(child.stdio[3] as Readable) as { "child-pid": number }
    writeFileSync(this.execFile(name), execScript(pod, this.address(name), pid))
    this.#running.set(name, { pod, child, pid })
  }

  async #terminate({ child, pid, pod: { metadata, spec } }: Running): Promise<void> {
    const hook = spec.containers[0].lifecycle?.preStop.exec.command
    if (hook === undefined || !this.isGraceful) return void child.kill("SIGKILL")
    void setTimeout(spec.terminationGracePeriodSeconds * 1000).then(() => child.kill("SIGKILL"))
    // The hook ends with the container if the node exits first.
    await run("sh", [this.execFile(metadata.name), ...hook]).catch((error) => this.#lastError = error)
    if (isAlive(child)) process.kill(pid, "SIGTERM")
  }

  async #remove({ child, pod }: Running): Promise<void> {
    if (isAlive(child) && child.kill("SIGKILL")) await once(child, "exit")
    this.#running.delete(pod.metadata.name)
  }

  async #syncPod(pod: Pod): Promise<void> {
    const { api } = this.#machine
    const { deletionTimestamp, name, namespace, uid } = pod.metadata
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`
    const running = this.#running.get(name)
    if (deletionTimestamp !== undefined) {
      if (running === undefined || !isAlive(running.child)) {
        return await api.request("DELETE", path, { gracePeriodSeconds: 0, preconditions: { uid } })
      }
      if (!running.isTerminating) this.#terminate(running).catch((error) => this.#lastError = error)
      running.isTerminating = true
      return
    }
    if (pod.spec.nodeName === undefined) {
      await api.request("POST", `${path}/binding`, { metadata: { name }, target: { name: "machine" } })
    }
    if (running === undefined || (!isAlive(running.child) && pod.spec.restartPolicy === "Always")) {
      return await this.#start(pod)
    }
    const status = await statusOf(running, this.address(name))
    if (JSON.stringify(status) === running.reported || !this.#isOn) return
    await api.request("PUT", `${path}/status`, { ...pod, status })
    running.reported = JSON.stringify(status)
  }
}

const isAlive = ({ exitCode, signalCode }: ChildProcess): boolean => exitCode === null && signalCode === null

const hostsOf = (endpoints: ReadonlyArray<Endpoints>): string => {
  const lines = endpoints.flatMap(({ metadata: { name, namespace }, subsets = [] }) =>
    subsets.flatMap(({ addresses = [] }) => addresses).map(({ hostname, ip }) => {
      const service = `${name}.${namespace}.svc`
      return hostname === undefined ? `${ip} ${service}` : `${ip} ${service} ${hostname}.${service}`
    })
  )
  return ["127.0.0.1 localhost kubernetes.default.svc", ...lines, ""].join("\n")
}

const passes = async (probe: Probe | undefined, pod: Pod, ip: string): Promise<boolean> => {
  if (probe === undefined) return true
  const { ports } = pod.spec.containers[0]
  const { path, port } = probe.httpGet
  const url = `http://${ip}:${ports?.find(({ name }) => name === port)?.containerPort}${path}`
  return await fetch(url, { signal: AbortSignal.timeout(10_000) }).then(({ ok }) => ok, () => false)
}

const statusOf = async ({ child, pod }: Running, podIP: string): Promise<object> => {
  const { image, name, readinessProbe, startupProbe } = pod.spec.containers[0]
  const ready = isAlive(child) && await passes(readinessProbe, pod, podIP)
  const started = ready || (isAlive(child) && await passes(startupProbe, pod, podIP))
  const exitCode = isAlive(child) || pod.spec.restartPolicy === "Always" ? null : child.exitCode ?? 137
  const state = exitCode === null ? { running: {} } : { terminated: { exitCode } }
  return {
    phase: exitCode === null ? "Running" : exitCode === 0 ? "Succeeded" : "Failed",
    podIP,
    // The StatefulSet controller counts a pod as available only if its condition has a time.
    conditions: [{ type: "Ready", status: ready ? "True" : "False", lastTransitionTime: "2000-01-01T00:00:00Z" }],
    containerStatuses: [{ name, image, ready, started, state }]
  }
}
