/** Runs a scheduled job once for its key. If the job fails or is stopped, a waiting host takes over. */
import { createClient } from "holdfast/promise"
import { setTimeout } from "node:timers/promises"

const [date = "", ...customers] = process.argv.slice(2)
const client = await createClient({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
const stopping = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stopping.abort())

try {
  const result = await client.once("invoices", date, { signal: stopping.signal }, async ({ signal }) => {
    for (const customer of customers) {
      signal.throwIfAborted()
      console.log(`invoicing ${customer}`)
      await setTimeout(1000, null, { signal }) // Your work goes here.
    }
  })
  if (!result.ran) console.log(`already done by ${result.label}`)
} finally {
  await client.close()
}
