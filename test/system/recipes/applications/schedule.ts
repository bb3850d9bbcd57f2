/** A scheduled job in Effect. */
import { NodeRuntime } from "@effect/platform-node"
import { Effect, Layer, Schedule } from "effect"
import { CurrentLock, LockClient } from "holdfast"
import { sendInvoices } from "./work.ts"

const InvoiceJob = Layer.effectDiscard(Effect.gen(function*() {
  const locks = yield* LockClient
  yield* Effect.tryPromise(sendInvoices).pipe(
    Effect.onInterrupt(() => CurrentLock.use((lock) => lock.release)), // Skips the minimum hold after SIGTERM.
    locks.withLock("invoices", { ttl: "1 minute", wait: 0, atLeast: "10 minutes" }),
    Effect.catchTag("LockHeld", () => Effect.log("another replica runs the job")),
    Effect.catch((error) => Effect.logError(error)),
    Effect.schedule(Schedule.cron("0 * * * *")),
    Effect.forkScoped
  )
}))

InvoiceJob.pipe(Layer.provide(LockClient.layerConfig()), Layer.launch, NodeRuntime.runMain)
