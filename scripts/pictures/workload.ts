/**
 * The workload for the screenshots: seven workers that contend for four locks, and one stuck lock with a long queue.
 * One of its waiters holds another lock that a further client is waiting for.
 */
import { setTimeout } from "node:timers/promises"
import { type Client, createClient } from "../../src/promise.ts"

const names = ["jobs/invoices", "jobs/mail", "index/rebuild", "reports/nightly"]
const workerCount = 7

/** Creates a lock with a long queue, which stays held until the returned clients are closed. */
export const createStuckLock = async (nodes: ReadonlyArray<string>): Promise<ReadonlyArray<Client>> => {
  const labels = ["ci-runner-7 job 4711", "nightly-report on db-2", "ci-runner-8 job 4712", "mailer on web-2"]
  const clients = await Promise.all(labels.map((label) => createClient({ nodes, label })))
  const [runner, report, next, mailer] = clients
  await runner!.acquire("deploy/production", { value: "https://ci.example/jobs/4711" })
  await report!.acquire("reports/weekly")
  // These requests are canceled when their clients close.
  const wait = (client: Client, name: string, owner?: string) =>
    void client.acquire(name, owner === undefined ? {} : { owner }).catch(() => {})
  for (let step = 1; step <= 40; step++) wait(next!, "deploy/production", `step ${step}`)
  wait(report!, "deploy/production")
  wait(mailer!, "reports/weekly")
  return clients
}

export const work = async (nodes: ReadonlyArray<string>, stop: AbortSignal): Promise<void> => {
  await Promise.all(Array.from({ length: workerCount }, (_, index) => workAs(index, nodes, stop)))
}

const workAs = async (index: number, nodes: ReadonlyArray<string>, stop: AbortSignal): Promise<void> => {
  await using client = await createClient({ nodes, label: `worker-${index + 1}` })
  const go = async (turn: number): Promise<void> => {
    if (stop.aborted) return
    // A request that fails during the failover is skipped.
    await client.withLock(names[turn % names.length]!, () => setTimeout(100 + 70 * ((turn * 5) % 7))).catch(() => {})
    await setTimeout(40 * ((turn * 3) % 7))
    return go(turn + 1)
  }
  await go(index)
}
