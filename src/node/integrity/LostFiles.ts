/**
 * Handles a log that another program has deleted or replaced. The log writer holds its current batch until the log and
 * the snapshot are rewritten from memory, so the node neither acknowledges nor votes (figure 2).
 *
 * If only the snapshot is deleted, it is rewritten like a corrupt one, and writes continue. Before a graceful stop, the
 * node repeats both checks, and makes one attempt at a repair.
 *
 * The node never exits for this reason. Its memory may have the last copy of the data, and nodes that all restart on
 * empty directories would form a new cluster, whose tokens start at 1.
 */
import { Effect, Latch, Predicate } from "effect"
import type { LogStore, LogWrite } from "../../storage/LogStore.ts"
import type { SnapshotStore, SnapshotStoreError } from "../../storage/SnapshotStore.ts"
import type { Snapshotter } from "../snapshots/Snapshotter.ts"
import type { WriteQueue } from "../WriteQueue.ts"
import type { Corruptions } from "./Corruptions.ts"

interface Dependencies {
  readonly corruptions: Pick<Corruptions, "add" | "repair" | "resolve">
  readonly logStore: Pick<LogStore["Service"], "findLostFile" | "write">
  readonly snapshotStore: Pick<SnapshotStore["Service"], "findMissing">
  readonly snapshotter: Pick<Snapshotter, "rewrite">
  readonly writes: Pick<WriteQueue, "lossReason" | "requestBatch">
}

const checkMillis = 1_000
const retryMillis = 5_000
/** A snapshot may be large, and a full disk is the likely cause of a failure. */
const snapshotRetryMillis = 30_000
/** How long a repair may delay a shutdown. */
const shutdownMillisMax = 5_000
const shutdownPollMillis = 20

const logIncomplete = Effect.logError("stopping with data files that may be incomplete")

export class LostFiles {
  readonly #deps: Dependencies
  readonly #retryNow = Latch.makeUnsafe()
  #failedRepairs = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  monitor(wakeWriter: () => void): Effect.Effect<void> {
    if (this.#deps.logStore.findLostFile === undefined) return Effect.void
    const checks = [
      Effect.map(this.check(), (isLost) => isLost && wakeWriter()),
      this.#repairSnapshot().pipe(Effect.catch(() => Effect.sleep(snapshotRetryMillis)))
    ]
    const repeat = (check: Effect.Effect<unknown>) => Effect.forever(Effect.delay(check, checkMillis))
    return Effect.forEach(checks, repeat, { concurrency: "unbounded", discard: true })
  }

  /**
   * Repairs a loss, which would otherwise keep the node from starting again. It makes only one attempt, because the
   * directory may be gone, and the node's ports stay open meanwhile.
   */
  beforeShutdown(wakeWriter: () => void): Effect.Effect<void> {
    const { logStore, writes } = this.#deps
    if (logStore.findLostFile === undefined) return Effect.void
    return Effect.gen({ self: this }, function*() {
      const failedBefore = this.#failedRepairs
      yield* this.#retryNow.release
      if (yield* this.check()) wakeWriter()
      while (writes.lossReason !== null) {
        if (this.#failedRepairs > failedBefore) return yield* logIncomplete
        yield* Effect.sleep(shutdownPollMillis)
      }
      yield* this.#repairSnapshot()
    }).pipe(Effect.timeout(shutdownMillisMax), Effect.catch(() => logIncomplete))
  }

  /** Suspends writes if a file is lost. Returns whether they are suspended for that reason. */
  check(): Effect.Effect<boolean> {
    const { logStore: { findLostFile = Effect.succeed(null) }, writes } = this.#deps
    return Effect.gen({ self: this }, function*() {
      const lost = writes.lossReason === null ? yield* findLostFile : null
      if (lost !== null) yield* this.#suspend(lost.message)
      return writes.lossReason !== null
    })
  }

  /** Ignores a failed write if a file is lost, because the repair stores the whole state. */
  failUnlessLost<E>(error: E): Effect.Effect<void, E> {
    return Effect.flatMap(this.check(), (isLost) => isLost ? Effect.void : Effect.fail(error))
  }

  /** A transfer can outlast a repair, so its file may be the only one that is still missing. */
  installFailed(error: SnapshotStoreError): Effect.Effect<void, SnapshotStoreError> {
    const isMissing = Predicate.hasProperty(error.cause, "code") && error.cause.code === "ENOENT"
    if (!isMissing) return this.failUnlessLost(error)
    // The log may be intact, so a snapshot should cover it before it is reset. The repair retries a failure.
    return Effect.andThen(
      this.#suspend("a received snapshot is missing"),
      Effect.ignore(this.#deps.snapshotter.rewrite())
    )
  }

  /** Retries until the whole state is durable again. Each distinct failure is logged once. */
  repair(wholeLog: LogWrite, hasSnapshot: () => boolean): Effect.Effect<void> {
    const { corruptions, logStore, snapshotter, writes } = this.#deps
    let reported = ""
    const report = ({ message: reason }: Error) => {
      if (reason === reported) return Effect.void
      reported = reason
      return Effect.annotateLogs(Effect.logError("failed to rewrite the lost files; writes stay suspended"), { reason })
    }
    const awaitRetry = () => {
      this.#failedRepairs++
      return Effect.timeoutOption(this.#retryNow.await, retryMillis)
    }
    return Effect.gen(function*() {
      // The log comes first, because its rewrite locks the directory.
      yield* logStore.write(wholeLog)
      if (hasSnapshot()) yield* snapshotter.rewrite()
      writes.lossReason = null
      corruptions.resolve("log")
      yield* Effect.logWarning("rewrote the lost files from memory; writes have resumed")
    }).pipe(Effect.tapError(report), Effect.tapError(awaitRetry), Effect.eventually)
  }

  #repairSnapshot(): Effect.Effect<void, Error> {
    const { corruptions, logStore: { findLostFile = Effect.succeed(null) }, snapshotStore, snapshotter, writes } =
      this.#deps
    return Effect.gen(function*() {
      const path = yield* snapshotStore.findMissing
      // The repair of a lost log includes the snapshot, and first makes sure that the directory is still this node's.
      if (path === null || (yield* findLostFile) !== null || writes.lossReason !== null) return
      yield* corruptions.repair("snapshot", `${path} is missing`, snapshotter.rewrite())
    })
  }

  #suspend(reason: string): Effect.Effect<void> {
    const { corruptions, writes } = this.#deps
    writes.lossReason = `This node accepts no writes, because ${reason}. Its memory may have the last copy of the ` +
      "data: restart it only while the other nodes have a leader."
    writes.requestBatch()
    corruptions.add("log")
    return Effect.annotateLogs(Effect.logError("a data file was deleted or replaced; writes are suspended"), { reason })
  }
}
