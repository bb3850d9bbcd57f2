/**
 * The load generator of the TypeScript client (see `Generator.ts`). Its first argument is the path of
 * `holdfast/promise`.
 */
import { once } from "node:events"
import { createInterface } from "node:readline"
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises"
import type * as Holdfast from "../../../src/promise.ts"
import type { Batch, Plan, Report } from "../Generator.ts"

const { createClient }: typeof Holdfast = await import(process.argv[2]!)
const plan: Plan = JSON.parse(process.argv[3]!)
const config = { nodes: plan.addresses, key: process.env["HOLDFAST_KEY"], ttl: plan.ttlMs }
const clients = await Promise.all(Array.from({ length: plan.clients }, () => createClient(config)))
const input = createInterface(process.stdin)
const inputEnded = once(input, "close")

const emptyReport = () => ({
  grants: [] as Array<Report["grants"][number]>,
  repeated: 0,
  succeeded: 0,
  failures: [] as Array<string>,
  losses: [] as Array<string>
})
let report = emptyReport()
let calls = 0

const call = async ({ deadlineMs, holdMs, keeps, locks, pairs }: Batch, sentAt: number): Promise<void> => {
  const index = calls++
  const name = `${plan.prefix}/${locks > 0 ? `contended/${Math.floor(Math.random() * locks)}` : index}`
  const [client, options] = [clients[index % clients.length]!, deadlineMs > 0 ? { wait: deadlineMs } : {}]
  const hold = async () => {
    report.grants.push([sentAt, Date.now() - sentAt])
    if (holdMs > 0 && !keeps) await sleep(holdMs)
  }
  if (pairs) await client.withLocks([name, `${plan.prefix}/second/${index}`], options, hold)
  else {
    const lock = await client.acquire(name, options)
    await hold()
    if (keeps && !lock.signal.aborted) await Promise.race([inputEnded, once(lock.signal, "abort")])
    if (keeps && lock.signal.aborted) return void report.losses.push(String(lock.signal.reason))
    await lock.release()
  }
  report.succeeded += 1
}

const work = async (batch: Batch, sentAt: number): Promise<void> => {
  await call(batch, sentAt).catch((error: unknown) => report.failures.push(String(error)))
  if (Date.now() >= batch.sentAt + batch.repeatMs) return
  report.repeated += 1
  void work(batch, Date.now())
}

setInterval(() => {
  console.log(JSON.stringify(report))
  report = emptyReport()
}, 100)

for await (const line of input) {
  const batch: Batch = JSON.parse(line)
  for (let started = 1; started <= batch.count; started++) {
    void work(batch, batch.sentAt)
    // oxlint-disable-next-line no-await-in-loop -- a program that blocks its event loop for a TTL loses its locks
    if (started % 5_000 === 0) await nextTurn()
  }
}
