/** Works only while this instance is the leader. After SIGTERM, it finishes its step and then resigns. */
import { createClient, type Held } from "holdfast/promise"
import { setTimeout } from "node:timers/promises"

const schedule = async ({ signal, token }: Held) => {
  console.log(`elected with token ${token}`)
  while (!signal.aborted) {
    await setTimeout(100) // Your work goes here, one step at a time.
  }
  console.log("no longer the leader")
}

const client = await createClient({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
const stopping = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stopping.abort())

try {
  const value = process.argv[2] ?? ""
  await client.elect("elections/scheduler", { ttl: "10 seconds", value, signal: stopping.signal }).lead(schedule)
} catch (error) {
  if (!stopping.signal.aborted) throw error
} finally {
  await client.close()
}
