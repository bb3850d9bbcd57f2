/** Runs a scheduled job on one host, while the others wait to take over. A marker lock records a complete run. */
import { NodeRuntime } from "@effect/platform-node"
import { Console, Effect } from "effect"
import { CurrentLock, LockClient } from "holdfast"

const [scheduledAt, ...customers] = process.argv.slice(2)
const marker = `statements/${scheduledAt}/done`
const markerHold = "2 hours"

const job = Effect.gen(function*() {
  const locks = yield* LockClient
  const lock = yield* CurrentLock
  if ((yield* locks.get(marker)).holders.length > 0) return yield* Console.log("the run is complete")
  // Fails before the work if the cluster would reject the marker's hold, whose limit is that of a TTL.
  yield* locks.withLock("statements/probe", { mode: "shared", wait: 0, ttl: markerHold })(Effect.void)
  for (const customer of customers) {
    yield* Console.log(`mailing ${customer}`)
    yield* Effect.sleep("1 second") // Your work goes here. Make a promise that cannot be canceled uninterruptible.
    yield* lock.assertHeld
  }
  yield* locks.withLock(marker, { wait: 0, atLeast: markerHold })(Effect.void)
})

LockClient.use((locks) => locks.withLock("statements", { wait: "30 minutes" })(job)).pipe(
  Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })),
  NodeRuntime.runMain
)
