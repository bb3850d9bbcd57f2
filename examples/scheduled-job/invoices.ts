/** Runs a scheduled job on one host. After SIGTERM, the job has 20 seconds to finish, and is then aborted. */
import { createClient, type Held, LockHeld } from "holdfast/promise"
import { setTimeout } from "node:timers/promises"

const client = await createClient({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
const stopping = new AbortController()
process.once("SIGTERM", () => void setTimeout(20_000, null, { ref: false }).then(() => stopping.abort()))

const sendInvoices = async ({ lock, signal }: Held) => {
  try {
    for (const customer of process.argv.slice(2)) {
      console.log(`invoicing ${customer}`)
      await setTimeout(1000, null, { signal }) // Your work goes here.
      signal.throwIfAborted()
    }
  } catch (error) {
    if (stopping.signal.aborted) await lock.release() // Drops the minimum hold, so that a late host runs the job.
    throw error
  }
}

try {
  const options = { ttl: "1 minute", wait: 0, atLeast: "10 minutes", signal: stopping.signal } as const
  await client.withLock("invoices", options, sendInvoices)
} catch (error) {
  if (!(error instanceof LockHeld)) throw error
  console.log("another host runs the job")
} finally {
  await client.close()
}
