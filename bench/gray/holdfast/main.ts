/**
 * The load generator for Holdfast. See `Load.ts` for the load and the protocol.
 */
/* oxlint-disable no-await-in-loop -- the loops pace the load */
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import { type Client, createClient } from "../../../src/promise.ts"
import type { Load, Report } from "../Load.ts"

const { addresses, clients, healthyMillis, holderTtlSeconds, intervalMillis, warmUpMillis }: Load = JSON.parse(
  process.argv[2]!
)

/** Each client starts at a different node. */
const nodesOf = (client: number) => addresses.map((_, at) => addresses[(client + at) % addresses.length]!)

const hold = async (ttlSeconds: number, holder: number) => {
  await sleep(holder * healthyMillis / holderTtlSeconds.length)
  const client = await createClient({ nodes: nodesOf(holder), ttl: ttlSeconds * 1_000 })
  return { ttlSeconds, lock: await client.acquire(`held/${holder}`) }
}

const acquires: Array<{ client: number; startedAt: number; grantedAt: number | null }> = []

const cycle = async (client: Client, number: number) => {
  const acquire: typeof acquires[number] = { client: number, startedAt: performance.now(), grantedAt: null }
  const lock = await client.acquire(`work/${acquires.push(acquire)}`)
  acquire.grantedAt = performance.now()
  await lock.release()
}

const warmUp = async (number: number) => {
  const client = await createClient({ nodes: nodesOf(number) })
  const until = performance.now() + warmUpMillis
  while (performance.now() < until) await client.withLock(`warm-up/${number}`, () => {})
  return client
}

const work = async (client: Client, number: number) => {
  await sleep(number * intervalMillis / clients)
  // A failed acquire is recorded without a grant.
  setInterval(() => void cycle(client, number).catch(() => {}), intervalMillis)
}

const holding = Promise.all(holderTtlSeconds.map(hold))
const warm = await Promise.all(Array.from({ length: clients }, (_, number) => warmUp(number)))
await Promise.all([...warm.map(work), sleep(healthyMillis - warmUpMillis)])
const holders = await holding

const report = (zero: number): Report => ({
  lostTtlSeconds: holders.filter(({ lock }) => lock.signal.aborted).map(({ ttlSeconds }) => ttlSeconds),
  acquires: acquires.map(({ client, grantedAt, startedAt }) => ({
    client,
    startedAt: startedAt - zero,
    grantedAt: grantedAt === null ? null : grantedAt - zero
  }))
})

console.log("ready")
let faultAt = 0
for await (const line of createInterface(process.stdin)) {
  if (line === "fault") faultAt = performance.now()
  console.log(line === "report" ? JSON.stringify(report(faultAt)) : "ok")
}
process.exit(0)
