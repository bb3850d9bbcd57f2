/**
 * The client process in lockstep. Each worker has its own client, and so its own connection. The arguments are the path
 * of the bundled library, the leader's address, and the pattern and protocol of the load.
 */
/* oxlint-disable no-await-in-loop -- a worker runs one operation at a time */
import { EventEmitter } from "node:events"
import { pathToFileURL } from "node:url"
import threads from "node:worker_threads"
import type * as Holdfast from "../../../../src/promise.ts"
import type { Pattern, Protocol } from "../../Loads.ts"
import * as Lockstep from "../Lockstep.ts"

const [library, address, pattern, protocol] = process.argv.slice(2) as [string, string, Pattern, Protocol]

/**
 * Replaces the renewal thread, which runs in real time and would take the pauses between steps for a blocked event
 * loop. The client's side of the thread is still measured.
 */
class IdleWorker extends EventEmitter {
  postMessage(): void {}
  unref(): void {}
}

Object.assign(threads, { Worker: IdleWorker })
Lockstep.install()
const { createClient }: typeof Holdfast = await import(pathToFileURL(library).href)

const minimal = protocol === "rpc" ? null : await import("./MinimalClients.ts")
const connect = protocol === "rpc"
  ? () => createClient({ nodes: [address], label: "cost" })
  : minimal!.minimalClients[protocol]

/**
 * Separate programs do not act in unison. Without this limit, all workers would send in the same step, and the leader
 * would see far larger batches than it does in production.
 */
const operationsPerStep = 16

const waiting: Array<() => void> = []
const nextSlot = () => new Promise<void>((resolve) => waiting.push(resolve))

let workers = 0
let cycles = 0

const repeat = async (operation: () => Promise<unknown>): Promise<never> => {
  for (;; cycles++) await nextSlot().then(operation)
}

const work = async (worker: number): Promise<void> => {
  await nextSlot()
  if (pattern === "connect") return repeat(() => minimal!.connectAndClose(address))
  if (pattern === "renew") return repeat((await minimal!.minimalClients.streaming(address)).renew)
  const client = await connect(address)
  const cyclesMax = pattern === "once" ? 1 : Infinity
  for (let cycle = 0; cycle < cyclesMax; cycle++) {
    await nextSlot()
    const lock = await client.acquire(pattern === "shared" ? "hot" : `l/${worker}/${cycle % 64}`, { ttl: 30_000 })
    await nextSlot()
    await lock.release()
    cycles += 1
  }
}

Lockstep.serve({
  onStep: () => waiting.splice(0, operationsPerStep).forEach((resume) => resume()),
  progress: () => cycles,
  addWorkers: (count) => {
    for (let added = 0; added < count; added++) void work(workers++)
  }
})
process.stdout.write("ready\n")
