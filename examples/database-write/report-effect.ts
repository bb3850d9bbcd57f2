/** Saves a report in PostgreSQL, which rejects a stale holder. After a loss or SIGTERM, the transaction rolls back. */
import { NodeRuntime } from "@effect/platform-node"
import { PgClient } from "@effect/sql-pg"
import { Config, Console, Effect } from "effect"
import { SqlClient } from "effect/sql"
import { CurrentLock, LockClient } from "holdfast"

const saveReport = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  const lock = yield* CurrentLock
  const body = process.argv[2] // Build the report here.
  const token = yield* lock.token
  yield* sql.withTransaction(Effect.gen(function*() {
    yield* sql`SELECT holdfast_fence(${lock.name}, ${token})`
    yield* sql`UPDATE report SET body = ${body}`
  }))
  yield* Console.log(`saved with token ${token}`)
})

const program = Effect.gen(function*() {
  const locks = yield* LockClient
  yield* saveReport.pipe(locks.withLock("report", { wait: "1 minute" }))
})

const DatabaseLive = PgClient.layerConfig({ url: Config.Redacted("DATABASE_URL") })
const LocksLive = LockClient.layerRpc({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
program.pipe(Effect.provide([DatabaseLive, LocksLive]), NodeRuntime.runMain)
