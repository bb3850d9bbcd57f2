/**
 * Handles the signals that stop a server: SIGINT, SIGTERM and SIGHUP. They are caught until the scope closes, so that a
 * second signal cannot interrupt the shutdown. A shutdown that exceeds its timeout is cut short.
 */
import { Deferred, Effect, Fiber } from "effect"
import { ignored } from "./SignalsIgnoredAtStart.ts"

const signals = (["SIGINT", "SIGTERM", "SIGHUP"] as const).filter((signal) => !ignored.has(signal))

/**
 * Returns an effect that succeeds with the first stop signal, skipping those for which `isHandled` returns true.
 * `prepare` runs between the signal and the start of the timeout, and must limit its own duration.
 */
export const watch = Effect.fnUntraced(function*(
  stopMillisMax: number,
  isHandled: (signal: NodeJS.Signals) => boolean = () => false,
  prepare: Effect.Effect<void> = Effect.void
) {
  const arrived = yield* Deferred.make<NodeJS.Signals>()
  let isTimeoutStarted = false
  const startTimeout = () => {
    if (!isTimeoutStarted) exitWithin(stopMillisMax)
    isTimeoutStarted = true
  }
  const onSignal = (signal: NodeJS.Signals) => {
    if (!isHandled(signal)) Deferred.doneUnsafe(arrived, Effect.succeed(signal))
  }
  yield* Effect.acquireRelease(
    Effect.sync(() => signals.forEach((signal) => process.on(signal, onSignal))),
    () =>
      Effect.sync(() => {
        signals.forEach((signal) => process.off(signal, onSignal))
        // Shutdown is complete, but the last log lines may still be blocked on a stalled reader.
        startTimeout()
      })
  )
  const prepared = Effect.tap(Deferred.await(arrived), Effect.ensuring(prepare, Effect.sync(startTimeout)))
  return Fiber.join(yield* Effect.forkScoped(prepared))
})

/** Forces an exit after this time. The kernel delays that exit while a thread is in uninterruptible sleep. */
export const exitWithin = (millis: number): void => void setTimeout(forceExit, millis, millis).unref()

const forceExit = (millis: number) => {
  if (process.exitCode !== undefined) process.exit()
  process.stderr.write(`holdfast: shutdown did not finish within ${millis / 1_000} s; exiting anyway\n`)
  // The write is asynchronous, and may never complete.
  setTimeout(() => process.exit(1), lastWriteMillis)
}

const lastWriteMillis = 100
