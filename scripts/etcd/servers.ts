/**
 * The servers of the etcd and Redis checks: a real etcd, and Holdfast nodes that can each run a different source tree.
 */
import { Effect } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync } from "node:fs"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { freePorts } from "../../test/support/FreePorts.ts"

export const currentSource = join(import.meta.dirname, "../..")

const children = new Set<ChildProcess>()

export const launch = (...args: Parameters<typeof spawn>): ChildProcess => {
  const child = spawn(...args)
  children.add(child.once("exit", () => children.delete(child)))
  return child
}

const stop = async (child: ChildProcess, signal: NodeJS.Signals): Promise<void> => {
  if (children.has(child) && child.kill(signal)) await once(child, "exit")
}

export const stopAll = (): Promise<unknown> => Promise.all([...children].map((child) => stop(child, "SIGKILL")))

process.on("exit", () => children.forEach((child) => child.kill("SIGKILL")))

const awaitOk = async (url: string, until = performance.now() + 120_000): Promise<void> => {
  if (await fetch(url).then(({ ok }) => ok, () => false)) return
  if (performance.now() > until) throw new Error(`${url} is not ready`)
  await setTimeout(200)
  await awaitOk(url, until)
}

/** Returns the client address. */
export const startEtcd = async (parent: string): Promise<string> => {
  const [client, peer] = (await Effect.runPromise(freePorts(2))).map((port) => `http://127.0.0.1:${port}`)
  const settings = {
    "data-dir": mkdtempSync(join(parent, "etcd-")),
    "listen-client-urls": client,
    "advertise-client-urls": client,
    "listen-peer-urls": peer,
    "initial-advertise-peer-urls": peer,
    "initial-cluster": `default=${peer}`,
    "unsafe-no-fsync": "true"
  }
  launch("etcd", Object.entries(settings).map(([name, value]) => `--${name}=${value}`), { stdio: "ignore" })
  await awaitOk(`${client}/health`)
  return new URL(client!).host
}

export interface Node {
  readonly etcd: string
  readonly redisPort: number
  readonly http: string
  readonly rpc: string
  /** Stops the node, and starts it from this source tree. */
  readonly restart: (source: string) => Promise<void>
  readonly kill: () => Promise<void>
}

interface ClusterOptions {
  readonly flags?: ReadonlyArray<string>
  /** A long timeout keeps a busy machine from causing elections. */
  readonly electionMillis?: number
}

/** Starts one node from each source tree. */
export const startCluster = async (
  parent: string,
  sources: ReadonlyArray<string>,
  { electionMillis = 2_000, flags = [] }: ClusterOptions = {}
): Promise<ReadonlyArray<Node>> => {
  const ports = await Effect.runPromise(freePorts(5 * sources.length))
  const directory = mkdtempSync(join(parent, "cluster-"))
  const peers = sources.map((_, at) => `n${at}@127.0.0.1:${ports[5 * at]}`).join()
  return await Promise.all(sources.map(async (first, at) => {
    const [raft, http, rpc, etcd, redisPort = 0] = ports.slice(5 * at)
    const settings = {
      "node-id": `n${at}`,
      peers,
      "data-dir": join(directory, `n${at}`),
      "raft-port": raft,
      "http-port": http,
      "rpc-port": rpc,
      "etcd-port": etcd,
      "redis-port": redisPort,
      "election-millis-min": electionMillis,
      "election-millis-max": electionMillis + 1_000
    }
    const args = [...Object.entries(settings).map(([name, value]) => `--${name}=${value}`), ...flags]
    let child: ChildProcess | undefined
    const restart = async (source: string): Promise<void> => {
      if (child !== undefined) await stop(child, "SIGTERM")
      child = launch(process.execPath, [join(source, "src/cli/main.ts"), "start", ...args], { stdio: "ignore" })
      await awaitOk(`http://127.0.0.1:${http}/readyz`)
    }
    await restart(first)
    const [etcdAt, httpAt, rpcAt] = [etcd, http, rpc].map((port) => `127.0.0.1:${port}`)
    return { etcd: etcdAt!, redisPort, http: httpAt!, rpc: rpcAt!, restart, kill: () => stop(child!, "SIGKILL") }
  }))
}
