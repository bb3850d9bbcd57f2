/** A scheduled job in node-cron. */
import cron from "node-cron"
import { runInvoices } from "./invoices.ts"
import { locks } from "./locks.ts"

const stopping = new AbortController()
let running = Promise.resolve()

cron.schedule("0 * * * *", () => running = runInvoices(locks, stopping.signal), { noOverlap: true })

const stop = async () => {
  await cron.shutdown(20_000) // Waits for a running job.
  stopping.abort()
  await Promise.allSettled([running])
  await locks.close()
}
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, stop)
