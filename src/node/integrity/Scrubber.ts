/**
 * The fiber that periodically rereads the log and the snapshot from the disk, and repairs them from memory. A repair
 * forgets nothing and needs no peer, so it is safe on all nodes at once. The reads bypass the page cache where the file
 * system allows that.
 */
import { Effect } from "effect"
import type { LogStore } from "../../storage/LogStore.ts"
import type { Scrub } from "../../storage/Scrub.ts"
import type { SnapshotStore } from "../../storage/SnapshotStore.ts"
import type { Environment } from "../Environment.ts"
import type { LogWriter } from "../LogWriter.ts"
import type { Snapshotter } from "../snapshots/Snapshotter.ts"
import type { Corruptions, Store } from "./Corruptions.ts"

interface Dependencies {
  readonly corruptions: Corruptions
  readonly env: Pick<Environment, "config" | "metrics">
  readonly logStore: Pick<LogStore["Service"], "scrub">
  readonly logWriter: Pick<LogWriter, "rewrite">
  readonly snapshotStore: Pick<SnapshotStore["Service"], "scrub">
  readonly snapshotter: Pick<Snapshotter, "rewrite">
}

/** The pause after each megabyte, which limits a scrub to 4 MB/s. A very short interval shortens the pause too. */
const pauseMillis = 250
/** How soon a failed repair is retried. */
const retryMillis = 60_000

export const run = Effect.fnUntraced(function*(deps: Dependencies) {
  const { corruptions, env: { config: { scrubIntervalMillis = 0 }, metrics } } = deps
  if (scrubIntervalMillis === 0) return
  const pause = Effect.sleep(Math.min(pauseMillis, scrubIntervalMillis / 10))
  let hasReportedCache = false

  /** Returns whether the scrub could run. */
  const check = Effect.fnUntraced(function*(store: Store, scrub: Scrub, repair: Effect.Effect<unknown, Error>) {
    const { bypassedCache, corruption } = yield* scrub(pause)
    if (!bypassedCache && !hasReportedCache) {
      hasReportedCache = true
      yield* Effect.logWarning("the file system has no direct reads; scrubbing through the page cache")
    }
    if (corruption === null) corruptions.resolve(store)
    else yield* Effect.ignore(corruptions.repair(store, corruption, repair))
    return true
  }, Effect.catch(({ message: reason }) => Effect.as(Effect.annotateLogs(scrubFailed, { reason }), false)))

  while (true) {
    yield* Effect.sleep(Math.min(scrubIntervalMillis, corruptions.hasUnrepaired ? retryMillis : Infinity))
    const hasLog = yield* check("log", deps.logStore.scrub, deps.logWriter.rewrite())
    const hasSnapshot = yield* check("snapshot", deps.snapshotStore.scrub, deps.snapshotter.rewrite())
    if (!hasLog || !hasSnapshot) continue
    metrics.scrubs++
    yield* Effect.logDebug("scrubbed the data directory")
  }
})

const scrubFailed = Effect.logWarning("failed to scrub the data directory")
