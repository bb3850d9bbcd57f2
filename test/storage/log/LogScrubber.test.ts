/**
 * Tests scrubs of log files that are larger than one read window, and scrubs that overlap with writes.
 */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { writeFileSync } from "node:fs"
import { DirectFile, windowBytes } from "../../../src/storage/DirectFile.ts"
import { LogScrubber } from "../../../src/storage/log/LogScrubber.ts"
import { pathIn, walPathIn } from "../../../src/storage/log/SqliteConnection.ts"
import { stub } from "../../support/Stub.ts"
import { tempDir } from "../../support/TempDir.ts"

/** Only the checks after the header check use the log's thread and its expected content. */
const unused = undefined as never

it.effect("After a rewrite, a scrub of a log of more than a megabyte continues past its first pause", () =>
  Effect.gen(function*() {
    const dataDir = yield* tempDir
    writeFileSync(pathIn(dataDir), Buffer.alloc(windowBytes + 1))
    writeFileSync(walPathIn(dataDir), "")
    const scrubber = new LogScrubber(dataDir, unused)
    yield* Effect.addFinalizer(() => scrubber.close())
    yield* scrubber.excluded(Effect.void)
    const { corruption } = yield* scrubber.scrub(unused, unused, Effect.void)
    assert.strictEqual(corruption, `${pathIn(dataDir)} has a wrong header`)
  }))

const flips = Object.entries({ database: pathIn, "write-ahead log": walPathIn }).flatMap(([file, pathOf]) =>
  [windowBytes - 1, windowBytes, 2 * windowBytes].map((at) => ({ file, pathOf, at }))
)

describe.runIf(process.platform === "linux")("With direct reads", () => {
  it.effect.each(flips)(
    "a scrub finds that byte $at of the $file differs from the page cache",
    ({ at, pathOf }) =>
      Effect.gen(function*() {
        const dataDir = yield* tempDir
        const cached = new Uint8Array(2 * windowBytes + 1)
        for (const path of [pathIn(dataDir), walPathIn(dataDir)]) writeFileSync(path, cached)
        const corrupt = cached.slice().fill(1, at, at + 1)
        const disk = vi.spyOn(DirectFile.prototype, "readStored").mockImplementation(
          function(this: DirectFile, offset) {
            return Effect.succeed(
              (this.path === pathOf(dataDir) ? corrupt : cached).subarray(offset, offset + windowBytes)
            )
          }
        )
        const scrubber = new LogScrubber(dataDir, unused)
        yield* Effect.addFinalizer(() => Effect.map(scrubber.close(), () => disk.mockRestore()))
        const { corruption } = yield* scrubber.scrub(unused, unused, Effect.void)
        assert.strictEqual(corruption, `${pathOf(dataDir)} differs from the page cache near byte ${at - at % 4_096}`)
      })
  )
})

/** The header of a valid log, with a last byte that a test can vary. */
const pageWith = (lastByte: number): Uint8Array => {
  const page = Buffer.alloc(100)
  page.write("SQLite format 3")
  page.writeUInt32BE(2, 60)
  page.write("Hold", 68)
  return page.fill(lastByte, 99)
}

/** Successive reads from the page cache and from the disk return these last bytes, and then 0. */
const scripted = Effect.fnUntraced(
  function*(cached: Array<number>, stored: Array<number>, finding: string | null = null) {
    const reads = (bytes: Array<number>) => () => Effect.sync(() => pageWith(bytes.shift() ?? 0))
    vi.spyOn(DirectFile.prototype, "readCached").mockImplementation(reads(cached))
    vi.spyOn(DirectFile.prototype, "readStored").mockImplementation(reads(stored))
    yield* Effect.addFinalizer(() => Effect.sync(() => vi.restoreAllMocks()))
    const scrubber = new LogScrubber("data", () => Effect.succeed(finding))
    const scrub = (pause = Effect.void, wal: Effect.Effect<object, object> = Effect.succeed({ corruption: null })) =>
      scrubber.scrub(
        stub({ call: (request: object) => (expect(request).toEqual({ _tag: "CheckWal" }), wal) }),
        unused,
        pause
      )
    return { scrub, scrubber }
  }
)

describe.runIf(process.platform === "linux")("With direct reads and concurrent writes", () => {
  it.effect.each([
    { page: "differs twice", cached: [], stored: [1, 1], isCorrupt: false },
    { page: "differs three times", cached: [], stored: [1, 1, 1], isCorrupt: true },
    { page: "is written during each read", cached: [1, 2, 3, 4, 5, 6], stored: [9, 9, 9], isCorrupt: false }
  ])("a page that $page is corrupt: $isCorrupt", ({ cached, isCorrupt, stored }) =>
    Effect.gen(function*() {
      const { scrub } = yield* scripted([...cached], [...stored])
      const corruption = isCorrupt ? `${pathIn("data")} differs from the page cache near byte 0` : null
      expect(yield* scrub()).toEqual({ corruption, bypassedCache: true })
    }))

  it.effect("a rewrite waits for the next pause of a scrub, which then fails", () =>
    Effect.gen(function*() {
      const { scrub, scrubber } = yield* scripted([], [1])
      const scrubbing = yield* Effect.forkChild(Effect.flip(scrub(Effect.yieldNow)), { startImmediately: true })
      yield* scrubber.excluded(Effect.void)
      assert.strictEqual((yield* Fiber.join(scrubbing)).message, "the log is being rewritten")
    }))
})

it.effect("A scrub fails if the log's thread cannot check the write-ahead log, and a close closes both files", () =>
  Effect.gen(function*() {
    const { scrub, scrubber } = yield* scripted([], [])
    const error = yield* Effect.flip(scrub(Effect.void, Effect.fail({ message: "stopped" })))
    expect([error._tag, error.message]).toEqual(["ScrubFailed", "stopped"])
    const close = vi.spyOn(DirectFile.prototype, "close")
    yield* scrubber.close()
    expect(close).toHaveBeenCalledTimes(2)
  }))

it.effect.each([["a wrong row", "a wrong row"], [null, `in ${walPathIn("data")}, a wrong frame`]] as const)(
  "If the check of the rows finds %s, a scrub of a corrupt write-ahead log reports %j",
  ([finding, corruption]) =>
    Effect.gen(function*() {
      const { scrub } = yield* scripted([], [], finding)
      assert.include(yield* scrub(Effect.void, Effect.succeed({ corruption: "a wrong frame" })), { corruption })
    })
)

it.effect.each([0, 2])(
  "A scrub reports a file that is unreadable after %d reads as corrupt",
  (count) =>
    Effect.gen(function*() {
      const { scrub } = yield* scripted([], [])
      const read = vi.spyOn(DirectFile.prototype, "readCached")
      read.mockReturnValue(Effect.fail(stub({ code: "EIO", message: "EIO" })))
      // Without direct reads, the first read is that of the header.
      const successes = new DirectFile("").bypassesCache ? count : 0
      for (let at = 0; at < successes; at++) read.mockReturnValueOnce(Effect.succeed(pageWith(0)))
      assert.strictEqual((yield* scrub()).corruption, `${pathIn("data")} cannot be read (EIO)`)
    })
)
