/**
 * Logs SIGUSR1 and SIGUSR2, so that an operator whose log rotation sends one sees that it has no effect. The launcher
 * makes every command ignore both signals.
 */
import { Effect, FiberSet } from "effect"

const signals = ["SIGUSR1", "SIGUSR2"] as const

/** Logs the signals until the scope closes. */
export const log = Effect.gen(function*() {
  const run = yield* FiberSet.makeRuntime()
  const onSignal = (signal: NodeJS.Signals) => void run(Effect.logInfo(`ignoring ${signal}`))
  yield* Effect.acquireRelease(
    Effect.sync(() => signals.forEach((signal) => process.on(signal, onSignal))),
    () => Effect.sync(() => signals.forEach((signal) => process.off(signal, onSignal)))
  )
})
