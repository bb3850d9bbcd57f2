/** A BullMQ worker that runs one job at a time per customer. */
import { DelayedError, Worker } from "bullmq"
import { locks } from "../locks.ts"
import { isTransient } from "../transient.ts"
import { syncCustomer } from "../work.ts"

const worker = new Worker<{ customer: string }>("sync", async (job, jobToken) => {
  const { customer } = job.data
  try {
    return await locks.withLock(`customers/${customer}`, { wait: 0 }, (held) => syncCustomer(customer, held))
  } catch (error) {
    if (!isTransient(error)) throw error
    await job.moveToDelayed(Date.now() + 1000, jobToken)
    throw new DelayedError()
  }
}, { connection: { url: process.env["REDIS_URL"] }, concurrency: 10 })

const stop = async () => {
  await worker.close() // Waits for the active jobs.
  await locks.close()
}
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, stop)
