/** A scheduled job in Effect. */
import { NodeRuntime } from "@effect/platform-node"
import { Effect, Exit, Fiber, Layer, Schedule } from "effect"
import { CurrentLock, LockClient } from "holdfast"
import { sendInvoices } from "./work.ts"

const work = Effect.gen(function*() {
  const lock = yield* CurrentLock
  // An aborted run drops its minimum hold, so that a late replica runs the job. The first finalizer runs last.
  yield* Effect.addFinalizer((exit) => Exit.hasInterrupts(exit) ? lock.release : Effect.void)
  const token = yield* lock.token
  yield* Effect.callback<void, Error>((resume, signal) => {
    const done = sendInvoices({ signal, token }).then(() => resume(Effect.void), (error) => resume(Effect.fail(error)))
    return Effect.promise(() => done) // An interruption aborts the signal, and then waits for the promise.
  })
})

const InvoiceJob = Layer.effectDiscard(Effect.gen(function*() {
  const locks = yield* LockClient
  const job = work.pipe(
    locks.withLock("invoices", { ttl: "1 minute", wait: 0, atLeast: "10 minutes" }),
    Effect.catchTag("LockHeld", () => Effect.log("another replica runs the job")),
    Effect.catchCause(Effect.logError)
  )
  // A child fiber is interrupted only when its parent ends, so a running job has 20 seconds to finish.
  const letFinish = (fiber: Fiber.Fiber<void>) => Effect.timeoutOption(Fiber.await(fiber), "20 seconds")
  yield* Effect.acquireUseRelease(Effect.forkChild(job), Fiber.await, letFinish).pipe(
    Effect.schedule(Schedule.cron("0 * * * *")),
    Effect.forkScoped
  )
}))

InvoiceJob.pipe(Layer.provide(LockClient.layerConfig()), Layer.launch, NodeRuntime.runMain)
