/**
 * A child process with a log, for tests that kill it or break its disk. It reports its progress line by line.
 *
 * `child.main.ts DIR hold` opens the log and keeps it open. `write` writes until it is killed, and prints each
 * acknowledged entry. `fill` writes until a write fails, deletes `DIR.ballast` to free space, and retries once.
 */
import { Effect } from "effect"
import { rmSync, writeSync } from "node:fs"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { LogStore, LogStoreError } from "../../../src/storage/LogStore.ts"
import { openWithWorker } from "./Directory.ts"
import { commandOf, hardStateOf } from "./Entries.ts"

export type ChildReport =
  | { readonly opened: number }
  | { readonly acknowledged: number }
  | { readonly failed: string }

const print = (output: ChildReport) => writeSync(1, `${JSON.stringify(output)}\n`)

const printFailure = ({ reason }: LogStoreError) => Effect.sync(() => print({ failed: reason }))

const [, , dataDir = "", mode] = process.argv

const open = Effect.tap(
  openWithWorker(dataDir, NodeId.make("n1")),
  ({ recovered }) => Effect.sync(() => print({ opened: recovered.entries.length }))
)

const writeNext = (store: LogStore["Service"], index: number, bytes: number) =>
  store.write({
    hardState: index === 1 ? hardStateOf(1, null) : null,
    entries: [commandOf(index, new Uint8Array(bytes).fill(index))]
  }).pipe(
    Effect.andThen(Effect.sync(() => print({ acknowledged: index })))
  )

const writeUntilItFails = Effect.fnUntraced(function*(store: LogStore["Service"], bytes: number) {
  let index = store.recovered.entries.length
  const failure = yield* Effect.flip(Effect.forever(Effect.suspend(() => writeNext(store, ++index, bytes))))
  print({ failed: failure.reason })
  return index
})

const fill = Effect.fnUntraced(function*(store: LogStore["Service"]) {
  const index = yield* writeUntilItFails(store, 50_000)
  rmSync(`${dataDir}.ballast`, { force: true })
  yield* Effect.catchTag(writeNext(store, index, 50_000), "LogStoreError", printFailure)
})

/** Waits until the parent process has exited. */
const untilParentExits = Effect.callback<void>((resume) => {
  process.stdin.on("end", () => resume(Effect.void)).resume()
})

const run = Effect.gen(function*() {
  if (mode === "hold") return yield* Effect.andThen(open, untilParentExits)
  if (mode === "write") return yield* Effect.flatMap(open, (store) => writeUntilItFails(store, 300))
  return yield* Effect.flatMap(open, fill)
})

await Effect.runPromise(Effect.scoped(Effect.catchTag(run, "LogStoreError", printFailure)))
