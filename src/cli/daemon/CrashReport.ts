/**
 * Reports an uncaught exception. Node's own report comes after the `exit` event, so `HungDiskExit` would suppress it.
 *
 * The node must not run any longer in an unknown state, so the report and the log lines that are still buffered are
 * written synchronously.
 */
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { inspect } from "node:util"

interface Buffered {
  readonly writableBuffer?: ReadonlyArray<{ readonly chunk: string | Uint8Array }>
}

export const install: Effect.Effect<void> = Effect.sync(() => {
  process.on("uncaughtException", (error) => {
    try {
      for (const { chunk } of (process.stderr as Buffered).writableBuffer ?? []) writeFileSync(process.stderr.fd, chunk)
      writeFileSync(process.stderr.fd, `${inspect(error)}\n`)
    } finally {
      process.exit(1)
    }
  })
})
