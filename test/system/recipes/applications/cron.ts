/** A scheduled job in node-cron. */
import { LockHeld } from "holdfast/promise"
import cron from "node-cron"
import { locks } from "./locks.ts"
import { sendInvoices } from "./work.ts"

cron.schedule("0 * * * *", async () => {
  try {
    await locks.withLock("invoices", { ttl: "1 minute", wait: 0, atLeast: "10 minutes" }, sendInvoices)
  } catch (error) {
    if (!(error instanceof LockHeld)) throw error
    console.log("another replica runs the job")
  }
}, { noOverlap: true })

process.once("SIGTERM", async () => {
  await cron.shutdown(20_000) // Waits for a running job.
  await locks.close()
})
