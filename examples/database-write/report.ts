/** Saves a report in PostgreSQL, which rejects a stale holder. After a loss or SIGTERM, the transaction rolls back. */
import { createClient, type Held } from "holdfast/promise"
import pg from "pg"

const saveReport = async ({ signal, token }: Held) => {
  const body = process.argv[2] // Build the report here.
  const database = new pg.Client(process.env["DATABASE_URL"])
  await database.connect()
  try {
    await database.query("BEGIN")
    await database.query("SELECT holdfast_fence($1, $2)", ["report", token])
    await database.query("UPDATE report SET body = $1", [body])
    signal.throwIfAborted()
    await database.query("COMMIT")
    console.log(`saved with token ${token}`)
  } finally {
    await database.end() // Rolls back an unfinished transaction.
  }
}

const client = await createClient({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
const stopping = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stopping.abort())

try {
  await client.withLock("report", { wait: "1 minute", signal: stopping.signal }, saveReport)
} finally {
  await client.close()
}
