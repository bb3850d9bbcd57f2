/**
 * Detects that another program has deleted or replaced the files of an open log. Writes to such a file still succeed,
 * but the next start would not find them. Files are identified by device and inode, which are not reused while open.
 *
 * The log may be rewritten only in the directory in which it was opened. Another directory at that path could be the
 * mount point of a detached volume, or belong to another node.
 */
import { Effect, Exit, Scope, Semaphore } from "effect"
import { type BigIntStats, closeSync, existsSync, openSync, readdirSync, statSync } from "node:fs"
import { stat } from "node:fs/promises"
import { join } from "node:path"
import { isMissing, tryFile } from "../FileError.ts"
import { isRecoverable, type LogStoreError, type LostFile } from "../LogStore.ts"
import * as DataDirectory from "./DataDirectory.ts"
import * as Watermark from "./DurableWriteWatermark.ts"
import { attempt, failure } from "./LogErrors.ts"
import { isStoreFile, moveAside } from "./MoveDataAside.ts"
import { repairedPathIn } from "./NewLogFile.ts"
import { pathIn, walPathIn } from "./SqliteConnection.ts"

/** Requires the locked directory and the open log. */
export const track = Effect.fnUntraced(function*(dataDir: string, lockScope: Scope.Scope) {
  // A new directory could otherwise get the inode of the deleted one.
  yield* Effect.acquireRelease(attempt(dataDir, () => openSync(dataDir, "r")), (fd) => Effect.sync(() => closeSync(fd)))
  return yield* attempt(dataDir, () => new FileOwnership(dataDir, lockScope))
})

class FileOwnership {
  readonly #dataDir: string
  readonly #lockScope: Scope.Scope
  readonly #identities = new Map<string, string | null>()
  /** Keeps a check from mistaking this store's own rewrite for a replacement. */
  readonly #mutex = Semaphore.makeUnsafe(1)
  /** Set if the store failed while it switched to its own new file. A restart completes the switch. */
  #hasFailedToSwitch = false

  constructor(dataDir: string, lockScope: Scope.Scope) {
    this.#dataDir = dataDir
    this.#lockScope = lockScope
    this.#record([dataDir, DataDirectory.lockPathIn(dataDir), ...logPathsIn(dataDir)])
  }

  findLostFile(): Effect.Effect<LostFile | null> {
    return this.#mutex.withPermit(Effect.suspend(() => this.#hasFailedToSwitch ? Effect.succeed(null) : this.#find()))
  }

  /** Runs a rewrite of the log. If a file was lost, first reclaims the directory. */
  rewriting<A>(rewrite: Effect.Effect<A, LogStoreError>): Effect.Effect<A, LogStoreError> {
    const dataDir = this.#dataDir
    return this.#find().pipe(
      Effect.tap((lost) => lost === null ? Effect.void : this.#reclaim()),
      Effect.mapError(({ detail, message, reason }) =>
        failure(
          "not-rewritten",
          dataDir,
          reason === "in-use" ? "another process uses the directory" : detail ?? message
        )
      ),
      Effect.flatMap((lost) =>
        lost === null ? Effect.tapError(rewrite, (error) => this.#rewriteFailed(error)) : rewrite
      ),
      Effect.tap(attempt(dataDir, () => this.#record(logPathsIn(dataDir)))),
      (steps) => this.#mutex.withPermit(steps)
    )
  }

  #rewriteFailed({ reason }: LogStoreError): Effect.Effect<void> {
    const dataDir = this.#dataDir
    return Effect.ignore(attempt(dataDir, () => {
      const hasLog = existsSync(pathIn(dataDir)) || existsSync(repairedPathIn(dataDir))
      this.#hasFailedToSwitch = !isRecoverable(reason) && hasLog && this.#owns(dataDir)
    }))
  }

  #find(): Effect.Effect<LostFile | null> {
    return Effect.flatMap(
      this.#check(pathIn(this.#dataDir)),
      (lost) => lost === null ? this.#check(walPathIn(this.#dataDir)) : Effect.succeed(lost)
    )
  }

  /** Uses the thread pool, because the disk may hang. An error such as EACCES is no evidence of a loss. */
  #check(path: string): Effect.Effect<LostFile | null> {
    return Effect.match(tryFile(() => stat(path, { bigint: true })), {
      onSuccess: (stats) =>
        identityOf(stats) === this.#identities.get(path)
          ? null
          : { isReplaced: true, message: `${path} was replaced by another file` },
      onFailure: (error) => isMissing(error) ? { isReplaced: false, message: `${path} is missing` } : null
    })
  }

  #reclaim(): Effect.Effect<void, LogStoreError> {
    const dataDir = this.#dataDir
    return Effect.gen({ self: this }, function*() {
      if (!(yield* attempt(dataDir, () => this.#owns(dataDir)))) {
        return yield* failure("not-rewritten", dataDir, "the directory itself was deleted or replaced")
      }
      const lock = DataDirectory.lockPathIn(dataDir)
      if (!(yield* attempt(dataDir, () => this.#owns(lock)))) {
        const scope = yield* Scope.fork(this.#lockScope)
        yield* Effect.onError(
          Scope.provide(DataDirectory.acquireExisting(dataDir), scope),
          () => Scope.close(scope, Exit.void)
        )
        yield* attempt(dataDir, () => this.#record([lock]))
      }
      const aside = yield* attempt(dataDir, () => moveAside(dataDir, this.#foreignNames()))
      if (aside !== null) yield* Effect.logWarning(`moved the files of another log to ${aside}`)
    })
  }

  /** A foreign log may have come with snapshots, which the next start could prefer to this node's. */
  #foreignNames(): ReadonlyArray<string> {
    const dataDir = this.#dataDir
    const logPaths = new Set([...logPathsIn(dataDir), repairedPathIn(dataDir)])
    const isData = (name: string) => name.startsWith("log.") ? logPaths.has(join(dataDir, name)) : name !== "snapshots"
    const names = readdirSync(dataDir).filter((name) => isStoreFile(name) && !this.#owns(join(dataDir, name)))
    return names.some(isData) ? names : []
  }

  #owns(path: string): boolean {
    const identity = identityAt(path)
    return identity !== null && identity === this.#identities.get(path)
  }

  #record(paths: ReadonlyArray<string>): void {
    for (const path of paths) this.#identities.set(path, identityAt(path))
  }
}

const logPathsIn = (dataDir: string) => [pathIn(dataDir), walPathIn(dataDir), Watermark.pathIn(dataDir)]

const identityOf = ({ dev, ino }: BigIntStats): string => `${dev}:${ino}`

const identityAt = (path: string): string | null => {
  const stats = statSync(path, { bigint: true, throwIfNoEntry: false })
  return stats === undefined ? null : identityOf(stats)
}
