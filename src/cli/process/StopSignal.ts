/**
 * The signals that ask a server to stop: Ctrl-C, the service manager, a terminal that closes. They are caught until
 * the scope closes, so that a second one cannot interrupt the stop. A stop that takes too long is ended here.
 */
import { Deferred, Effect } from "effect"
import { ignored } from "./IgnoredSignals.ts"

const signals = (["SIGINT", "SIGTERM", "SIGHUP"] as const).filter((signal) => !ignored.has(signal))

/**
 * Returns an effect that succeeds when the first of these signals arrives. A signal for which `isOther` returns true is
 * passed over.
 */
export const watch = Effect.fnUntraced(function*(
  stopMillisMax: number,
  isOther: (signal: NodeJS.Signals) => boolean = () => false
) {
  const arrived = yield* Deferred.make<NodeJS.Signals>()
  let isCutShort = false
  const cutShort = () => {
    if (!isCutShort) setTimeout(giveUp, stopMillisMax, stopMillisMax).unref()
    isCutShort = true
  }
  const onSignal = (signal: NodeJS.Signals) => {
    if (isOther(signal)) return
    Deferred.doneUnsafe(arrived, Effect.succeed(signal))
    cutShort()
  }
  yield* Effect.acquireRelease(
    Effect.sync(() => signals.forEach((signal) => process.on(signal, onSignal))),
    () =>
      Effect.sync(() => {
        signals.forEach((signal) => process.off(signal, onSignal))
        // Everything is stopped. The last log lines may wait for a reader that does not read.
        cutShort()
      })
  )
  return Deferred.await(arrived)
})

const giveUp = (millis: number) => {
  if (process.exitCode === undefined) {
    process.stderr.write(`holdfast: has not stopped within ${millis / 1_000} s, and ends without\n`)
  }
  process.exit(process.exitCode ?? 1)
}
