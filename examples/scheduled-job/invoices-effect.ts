/** Runs a scheduled job once for its key. If the job fails or is stopped, a waiting host takes over. */
import { NodeRuntime } from "@effect/platform-node"
import { Console, Effect } from "effect"
import { CurrentLock, LockClient } from "holdfast"

const [date = "", ...customers] = process.argv.slice(2)

const sendInvoices = Effect.gen(function*() {
  const lock = yield* CurrentLock
  for (const customer of customers) {
    yield* lock.assertHeld
    yield* Console.log(`invoicing ${customer}`)
    yield* Effect.sleep("1 second") // Your work goes here. Make a promise that cannot be canceled uninterruptible.
  }
})

const program = Effect.gen(function*() {
  const result = yield* sendInvoices.pipe(LockClient.once("invoices", date))
  if (!result.ran) yield* Console.log(`already done by ${result.label}`)
})

const LocksLive = LockClient.layerRpc({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
program.pipe(Effect.provide(LocksLive), NodeRuntime.runMain)
