/**
 * Limits the log output that waits in memory while its destination is blocked. Past the limit, lines are dropped until
 * the backlog has been written, and their number is then logged.
 */
import { Effect, Latch, Layer, Logger } from "effect"
import type { Writable } from "node:stream"

/** About 50,000 lines. */
export const bytesMax = 16 * 2 ** 20

/** Installs `logger`, which writes to `output`. */
export const layer = (logger: Logger.Logger<unknown, void>, output: Writable): Layer.Layer<never> =>
  Layer.suspend(() => {
    const dropping = Latch.makeUnsafe(false)
    let lines = 0
    const limited = Logger.make((event) => {
      if (output.writableLength >= bytesMax) dropping.openUnsafe()
      if (dropping.isOpen()) lines++
      else logger.log(event)
    })
    const report = Effect.gen(function*() {
      yield* dropping.await
      yield* Effect.callback<void>((resume) => void output.write("", () => resume(Effect.void)))
      const dropped = lines
      lines = 0
      dropping.closeUnsafe()
      yield* Effect.annotateLogs(Effect.logError("dropped log lines because stderr was blocked"), { lines: dropped })
    })
    return Layer.provideMerge(Layer.effectDiscard(Effect.forkScoped(Effect.forever(report))), Logger.layer([limited]))
  })
