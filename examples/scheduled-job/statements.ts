/** Runs a scheduled job on one host, while the others wait to take over. A marker lock records a complete run. */
import { createClient } from "holdfast/promise"
import { setTimeout } from "node:timers/promises"

const [scheduledAt, ...customers] = process.argv.slice(2)
const marker = `statements/${scheduledAt}/done`
const markerHold = "2 hours"
const client = await createClient({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
const stopping = new AbortController()
process.once("SIGTERM", () => stopping.abort())

try {
  await client.withLock("statements", { wait: "30 minutes", signal: stopping.signal }, async ({ signal }) => {
    if ((await client.get(marker)).holders.length > 0) return console.log("the run is complete")
    // Fails before the work if the cluster would reject the marker's hold, whose limit is that of a TTL.
    await client.withLock("statements/probe", { mode: "shared", wait: 0, ttl: markerHold }, () => {})
    for (const customer of customers) {
      signal.throwIfAborted()
      console.log(`mailing ${customer}`)
      await setTimeout(1000, null, { signal }) // Your work goes here.
    }
    signal.throwIfAborted()
    await client.withLock(marker, { wait: 0, atLeast: markerHold }, () => {})
  })
} finally {
  await client.close()
}
