/** A host of `Once.test.ts`. */
import { createClient } from "holdfast/promise"
import { createInterface } from "node:readline"
import { setTimeout } from "node:timers/promises"

const client = await createClient({ nodes: process.env["HOLDFAST_NODES"]!.split(","), ttl: "3 seconds" })
console.log("ready")
for await (const key of createInterface({ input: process.stdin })) {
  const call = client.once("job", key, async ({ token }) => {
    console.log(`started ${key} ${token}`)
    await setTimeout(50)
    if (token % 7 === 0) throw new Error("injected failure")
    console.log(`finished ${key} ${token}`)
  })
  console.log(await call.then(() => `succeeded ${key}`, () => `failed ${key}`))
}
