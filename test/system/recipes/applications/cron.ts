/** A scheduled job in node-cron. */
import { LockHeld } from "holdfast/promise"
import cron from "node-cron"
import { locks } from "./locks.ts"
import { sendInvoices } from "./work.ts"

const task = cron.schedule("0 * * * *", async () => {
  try {
    const options = { ttl: "1 minute", wait: 0, atLeast: "10 minutes" } as const
    await locks.withLock("invoices", options, ({ signal }) => sendInvoices(signal))
  } catch (error) {
    if (!(error instanceof LockHeld)) throw error
    console.log("another replica runs the job")
  }
})

process.once("SIGTERM", async () => {
  await task.stop()
  await locks.close()
})
