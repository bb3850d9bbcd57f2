/** Runs a scheduled job on one host. After SIGTERM, the job has 20 seconds to finish, and is then aborted. */
import { NodeRuntime } from "@effect/platform-node"
import { Console, Effect, Exit, Fiber } from "effect"
import { CurrentLock, LockClient } from "holdfast"

const sendInvoices = Effect.gen(function*() {
  const lock = yield* CurrentLock
  // An aborted run drops its minimum hold, so that a late host runs the job. The first finalizer runs last.
  yield* Effect.addFinalizer((exit) => Exit.hasInterrupts(exit) ? lock.release : Effect.void)
  for (const customer of process.argv.slice(2)) {
    yield* Console.log(`invoicing ${customer}`)
    yield* Effect.sleep("1 second") // Your work goes here. Make a promise that cannot be canceled uninterruptible.
    yield* lock.assertHeld
  }
})

const program = Effect.gen(function*() {
  const locks = yield* LockClient
  const job = yield* sendInvoices.pipe(
    locks.withLock("invoices", { ttl: "1 minute", wait: 0, atLeast: "10 minutes" }),
    Effect.catchTag("LockHeld", () => Console.log("another host runs the job")),
    Effect.forkScoped // SIGTERM interrupts only the parent fiber. The job runs until the scope closes.
  )
  yield* Fiber.join(job).pipe(Effect.onInterrupt(() => Effect.timeout(Fiber.join(job), "20 seconds")))
}).pipe(Effect.scoped)

const LocksLive = LockClient.layerRpc({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
program.pipe(Effect.provide(LocksLive), NodeRuntime.runMain)
