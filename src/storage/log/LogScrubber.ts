/**
 * Finds out whether the next start could read the open log. SQLite reads only through the page cache, and only what it
 * needs, so a scrub has three steps:
 *
 * 1. Compare the files on the disk with the page cache.
 * 2. Repeat the checks of a start with a new connection, on a thread of its own.
 * 3. Verify the checksums of the write-ahead log, which an open connection ignores.
 */
import { Effect, Semaphore } from "effect"
import { corruptionOf, DirectFile, windowBytes } from "../DirectFile.ts"
import type { LostFile } from "../LogStore.ts"
import { type Scrubbed, ScrubFailed } from "../Scrub.ts"
import type { LogThread } from "./LogThread.ts"
import { pathIn, walPathIn } from "./SqliteConnection.ts"
import { hasOwnHeader } from "./SqliteLogFile.ts"
import type { Expected, Verify } from "./verifier/Verifier.ts"

type Finding = Effect.Effect<string | null, ScrubFailed>

export class LogScrubber {
  /** The descriptors stay open between scrubs, because closing one would release SQLite's lock on the file. */
  readonly #database: DirectFile
  readonly #wal: DirectFile
  readonly #verify: Verify
  readonly #mutex = Semaphore.makeUnsafe(1)
  #isRewriteWaiting = false

  constructor(dataDir: string, verify: Verify) {
    this.#database = new DirectFile(pathIn(dataDir))
    this.#wal = new DirectFile(walPathIn(dataDir))
    this.#verify = verify
  }

  /** Reports a lost file first, so that no step opens the files of another log. */
  scrub(
    thread: LogThread,
    expected: Expected,
    pause: Effect.Effect<void>,
    findLostFile: Effect.Effect<LostFile | null> = Effect.succeed(null)
  ): Effect.Effect<Scrubbed, ScrubFailed> {
    const pauseOrYield = Effect.andThen(pause, () => this.#isRewriteWaiting ? Effect.fail(superseded) : Effect.void)
    return this.#mutex.withPermit(Effect.gen({ self: this }, function*() {
      const corruption = (yield* findLostFile)?.message ??
        (yield* compareWithCache(this.#database, pauseOrYield)) ??
        (yield* compareWithCache(this.#wal, pauseOrYield)) ??
        (yield* checkHeader(this.#database)) ??
        (yield* this.#verify(expected)) ??
        (yield* checkWal(thread, this.#wal))
      return { corruption, bypassedCache: this.#database.bypassesCache }
    }))
  }

  /** Runs a rewrite. A scrub in progress ends first, at its next pause. */
  excluded<A, E>(rewrite: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const setWaiting = (isWaiting: boolean) => Effect.sync(() => void (this.#isRewriteWaiting = isWaiting))
    return Effect.andThen(setWaiting(true), this.#mutex.withPermit(Effect.andThen(setWaiting(false), rewrite)))
  }

  /** Closes the files. Call only after SQLite has closed its connections. */
  close(): Effect.Effect<void> {
    return Effect.asVoid(Effect.promise(() => Promise.all([this.#database.close(), this.#wal.close()])))
  }
}

const superseded = new ScrubFailed({ message: "the log is being rewritten" })

const compareWithCache = (file: DirectFile, pause: Effect.Effect<void, ScrubFailed>): Finding =>
  Effect.gen(function*() {
    const buffers = [new Uint8Array(windowBytes), new Uint8Array(windowBytes)] as const
    let [offset, mismatches] = [0, 0]
    while (file.bypassesCache) {
      const before = yield* file.readCached(offset, buffers[0])
      const stored = yield* file.readStored(offset)
      const at = isSame(before, stored) ? -1 : firstMismatch(before, stored, yield* file.readCached(offset, buffers[1]))
      mismatches = at < 0 ? 0 : mismatches + 1
      if (mismatches === mismatchesMin) return `${file.path} differs from the page cache near byte ${offset + at}`
      if (at < 0 && stored.length < windowBytes) break
      if (at < 0) offset += windowBytes
      yield* pause
    }
    return null
  }).pipe(Effect.catch((error) => error instanceof ScrubFailed ? Effect.fail(error) : corruptionOf(file.path, error)))

/** A write is visible in the cache slightly before a direct read flushes it, so one mismatch proves nothing. */
const mismatchesMin = 3

const pageBytes = 4_096

/** The offset of the first page that differs on the disk, and was not written between the two cached reads; or -1. */
const firstMismatch = (before: Uint8Array, stored: Uint8Array, after: Uint8Array): number => {
  for (let at = 0; at < before.length; at += pageBytes) {
    const pageOf = (bytes: Uint8Array) => bytes.subarray(at, at + pageBytes)
    if (isSame(pageOf(before), pageOf(after)) && !isSame(pageOf(before), pageOf(stored))) return at
  }
  return -1
}

const isSame = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0

const checkHeader = (file: DirectFile): Finding =>
  Effect.matchEffect(file.readCached(0, Buffer.alloc(100)), {
    onSuccess: (header) => Effect.succeed(hasOwnHeader(header) ? null : `${file.path} has a wrong header`),
    onFailure: (error) => corruptionOf(file.path, error)
  })

const checkWal = (thread: LogThread, { path }: DirectFile): Finding =>
  Effect.mapBoth(thread.call({ _tag: "CheckWal" }), {
    onSuccess: (result) => {
      const { corruption } = result as { readonly corruption: string | null }
      return corruption === null ? null : `in ${path}, ${corruption}`
    },
    onFailure: ({ message }) => new ScrubFailed({ message })
  })
