/** Exports tables on at most two hosts at a time. After SIGTERM, it keeps its permit until its work has stopped. */
import { createClient } from "holdfast/promise"
import { setTimeout } from "node:timers/promises"

const client = await createClient({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
const stopping = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stopping.abort())

try {
  const options = { permits: 2, ttl: "30 seconds", wait: "10 minutes", signal: stopping.signal } as const
  await client.withLock("exports", options, async ({ signal }) => {
    for (const table of process.argv.slice(2)) {
      console.log(`exporting ${table}`)
      await setTimeout(1000, null, { signal }) // Your work goes here.
      signal.throwIfAborted()
    }
  })
} finally {
  await client.close()
}
