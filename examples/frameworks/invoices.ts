/** The scheduled job of the node-cron and NestJS applications. */
import { type Client, LockHeld } from "holdfast/promise"
import { sendInvoices } from "./work.ts"

export const runInvoices = async (locks: Client, signal: AbortSignal): Promise<void> => {
  try {
    await locks.withLock("invoices", { ttl: "1 minute", wait: 0, atLeast: "10 minutes", signal }, async (held) => {
      try {
        await sendInvoices(held)
        held.signal.throwIfAborted()
      } catch (error) {
        if (signal.aborted) await held.lock.release() // Drops the minimum hold, so that a late replica runs the job.
        throw error
      }
    })
  } catch (error) {
    if (!(error instanceof LockHeld)) throw error
    console.log("another replica runs the job")
  }
}
