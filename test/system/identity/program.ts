/**
 * A pod's program: `program.ts NODES LOCK…` tries each lock and prints the result. Its only credentials are the files
 * named by `HOLDFAST_KEY_FILE` and `HOLDFAST_CA_FILE`.
 */
import { createClient } from "../../../src/promise.ts"

const [nodes = "", ...locks] = process.argv.slice(2)
const client = await createClient({ nodes: nodes.split(","), ttl: "1 minute" })
const results = locks.map((lock) => client.withLock(lock, () => "acquired").catch((error) => error._tag))
console.log((await Promise.all(results)).join(" "))
await client.close()
