/**
 * Tests scrubs of log files that are larger than one read window.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { DirectFile, windowBytes } from "../../../src/storage/DirectFile.ts"
import { LogScrubber } from "../../../src/storage/log/LogScrubber.ts"
import { pathIn, walPathIn } from "../../../src/storage/log/SqliteConnection.ts"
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
