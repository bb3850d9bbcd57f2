/** Works on this worker's share of the partitions. After SIGTERM, it finishes its steps and then releases them. */
import { createClient, type Held, type LockOptions } from "holdfast/promise"
import { hash } from "node:crypto"
import { setTimeout } from "node:timers/promises"

const partitions = Array.from({ length: 256 }, (_, partition) => partition)

const consume = async (partition: number, { signal, token }: Held) => {
  console.log(`started partition ${partition} with token ${token}`)
  try {
    while (!signal.aborted) {
      await setTimeout(100) // Your work goes here, one step at a time.
    }
  } finally {
    console.log(`stopped partition ${partition}`)
  }
}

/** Rendezvous hashing with equal shares. Every worker must compute the same assignment. */
const shareOf = (self: number, workers: ReadonlyArray<number>): Set<number> => {
  const quotas = workers.map((_, rank) => Math.floor((partitions.length + rank) / workers.length))
  const pairs = [...workers].sort((a, b) => a - b).flatMap((worker, rank) =>
    partitions.map((partition) => ({ score: hash("sha256", `${worker}/${partition}`), worker, rank, partition }))
  )
  const owners = new Map<number, number>()
  for (const { partition, rank, worker } of pairs.sort((a, b) => a.score < b.score ? -1 : 1)) {
    if (owners.has(partition) || quotas[rank] === 0) continue
    owners.set(partition, worker)
    quotas[rank]!--
  }
  return new Set(partitions.filter((partition) => owners.get(partition) === self))
}

/** Runs the work under the lock, and again after a loss or a failure, until the returned controller is aborted. */
const keepRunning = (name: string, options: LockOptions, work: (held: Held) => Promise<void>): AbortController => {
  const stop = new AbortController()
  const run = async ({ signal }: AbortController) => {
    while (!signal.aborted) {
      await client.withLock(name, { ...options, signal }, work).catch((error) => signal.aborted || console.error(error))
      await setTimeout(1000, null, { signal }).catch(() => {})
    }
  }
  void run(stop)
  return stop
}

const followWorkers = async ({ signal, token }: Held) => {
  const running = new Map<number, AbortController>()
  const stopAll = () => running.forEach((stop) => stop.abort())
  const rebalance = async () => {
    const { holders } = await client.get("orders/workers")
    signal.throwIfAborted()
    const share = shareOf(token, holders.map((holder) => holder.token))
    for (const partition of partitions) {
      if (!share.has(partition)) {
        running.get(partition)?.abort()
        running.delete(partition)
      } else if (!running.has(partition)) {
        running.set(partition, keepRunning(`orders/partitions/${partition}`, {}, (held) => consume(partition, held)))
      }
    }
  }
  // A watch does not report its start, so cause events until one arrives. No later change can then be missed.
  const probe = keepRunning("orders/workers/probe", { mode: "shared" }, async () => {})
  signal.addEventListener("abort", stopAll)
  try {
    await rebalance()
    for await (const _ of client.watch("orders/workers", { signal })) {
      probe.abort()
      await rebalance()
    }
  } finally {
    probe.abort()
    stopAll()
  }
}

const client = await createClient({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"], ttl: "10 seconds" })
const membership = keepRunning("orders/workers", { mode: "shared" }, followWorkers)
process.once("SIGTERM", async () => {
  membership.abort()
  await client.close() // Each lock stays held until its work has stopped.
})
