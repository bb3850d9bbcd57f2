// Holds a lock until it is lost.
import { createClient } from "holdfast/promise"

const client = await createClient({ nodes: [process.env["HOLDFAST_NODES"] ?? ""] })
const lock = await client.acquire("billing/typescript", { ttl: "30 seconds" })
console.log(`acquired ${lock.token}`)
setInterval(() => lock.assertHeld(), 1000)
