/** Adds a job for each customer in the arguments. BullMQ retries a failed job once. */
import { Queue } from "bullmq"

const queue = new Queue("sync", { connection: { url: process.env["REDIS_URL"] }, defaultJobOptions: { attempts: 2 } })
await queue.addBulk(process.argv.slice(2).map((customer) => ({ name: "sync", data: { customer } })))
await queue.close()
