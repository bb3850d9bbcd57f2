/**
 * Stores the versions of a node's peers in `peer-versions.json` in the data directory, which earlier releases ignore.
 * A background fiber replaces the file atomically, on Node's thread pool, so a hung disk never blocks the node.
 */
import { type Cause, Effect, Fiber, Layer, Queue, Schedule, Schema, Stream } from "effect"
import { readFile, rename, writeFile } from "node:fs/promises"
import { dirname, join } from "node:path"
import { describeError } from "../config/FileErrors.ts"
import { tryFile } from "./FileError.ts"
import { LogStore } from "./LogStore.ts"
import { PeerVersion } from "./PeerVersion.ts"
import { PeerVersionStore } from "./PeerVersionStore.ts"
import { syncDirectory } from "./snapshots/SnapshotStoreFile.ts"

type Records = ReadonlyArray<PeerVersion>

const Contents = Schema.fromJsonString(Schema.Struct({ peers: Schema.Array(PeerVersion) }))

const retryMillis = 5_000
/** How long a stopping node waits for the last write. */
const flushMillisMax = 1_000

/** Depends on the log store, which holds the lock on the data directory. */
export const layer = ({ dataDir }: { readonly dataDir: string }): Layer.Layer<PeerVersionStore, never, LogStore> =>
  Layer.effect(
    PeerVersionStore,
    Effect.gen(function*() {
      yield* LogStore
      const path = join(dataDir, "peer-versions.json")
      const recovered = yield* read(path)
      const latest = yield* Queue.sliding<Records, Cause.Done>(1)
      const writer = yield* Effect.forkScoped(Stream.runForEach(Stream.fromQueue(latest), (all) => write(path, all)))
      yield* Effect.addFinalizer(() =>
        Effect.andThen(
          Queue.end(latest),
          Effect.timeoutOption(Effect.interruptible(Fiber.await(writer)), flushMillisMax)
        )
      )
      return { recovered, save: (records) => void Queue.offerUnsafe(latest, records) }
    })
  )

const read = (path: string): Effect.Effect<Records> =>
  tryFile(() => readFile(path, "utf8")).pipe(
    Effect.flatMap(Schema.decodeEffect(Contents)),
    Effect.map(({ peers }) => peers),
    Effect.tapError((error) =>
      "code" in error && error.code === "ENOENT"
        ? Effect.void
        : Effect.logWarning(`cannot read ${path}; the other nodes will report their versions again: ${error.message}`)
    ),
    Effect.orElseSucceed((): Records => [])
  )

/** Writes the file, and retries until the write succeeds. Only the first failure is logged. */
const write = (path: string, peers: Records): Effect.Effect<void> => {
  const once = replace(path, Schema.encodeSync(Contents)({ peers }))
  return once.pipe(
    Effect.tapError((error) => Effect.logWarning(`cannot write ${path}; retrying: ${describeError(error.cause)}`)),
    Effect.catch(() => Effect.delay(Effect.retry(once, Schedule.spaced(retryMillis)), retryMillis)),
    Effect.ignore
  )
}

const replace = Effect.fnUntraced(function*(path: string, text: string) {
  yield* tryFile(() => writeFile(`${path}.part`, text, { mode: 0o600, flush: true }))
  yield* tryFile(() => rename(`${path}.part`, path))
  yield* tryFile(() => syncDirectory(dirname(path)))
})
