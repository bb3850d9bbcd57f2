/**
 * The fleet program of the TypeScript client (see `Fleet.ts`). Its first argument is the path of `holdfast/promise`.
 */
import { setTimeout as sleep } from "node:timers/promises"
import type * as Holdfast from "../../../src/promise.ts"
import type { Plan } from "../Fleet.ts"

const { createClient }: typeof Holdfast = await import(process.argv[2]!)
const plan: Plan = JSON.parse(process.argv[3]!)
const counts = { granted: 0, lost: 0, calls: 0, failed: 0 }
const startedAt = performance.now()
let started = 0

const recordFailure = (error: unknown): void => {
  console.error(error)
  counts.failed += 1
}

const callPeriodically = (client: Holdfast.Client, name: string): void => {
  const wait = 1_000 * plan.callSeconds
  const call = async (): Promise<void> => {
    await (await client.acquire(name, { wait })).release()
    counts.calls += 1
  }
  setInterval(() => void call().catch(recordFailure), wait)
}

const acquire = async (index: number): Promise<void> => {
  if (plan.perSecond > 0) await sleep(Math.max(0, startedAt + 1_000 * index / plan.perSecond - performance.now()))
  const client = await createClient({
    nodes: plan.urls,
    key: process.env["HOLDFAST_KEY"],
    ttl: 1_000 * plan.ttlSeconds
  })
  const { signal } = await client.acquire(`${plan.prefix}/${Math.floor(index / plan.clientsPerLock)}`)
  counts.granted += 1
  if (plan.callSeconds > 0) callPeriodically(client, `${plan.prefix}-calls/${index}`)
  const recordLoss = (): void => {
    console.error(String(signal.reason))
    counts.lost += 1
  }
  if (signal.aborted) recordLoss()
  else signal.addEventListener("abort", recordLoss)
}

const startClients = async (): Promise<void> => {
  if (started === plan.clients) return
  await acquire(started++).catch(recordFailure)
  await startClients()
}

setInterval(() => console.log(JSON.stringify(counts)), 100)
await Promise.all(Array.from({ length: Math.min(plan.concurrency, plan.clients) }, startClients))
