/**
 * Tests that a rewrite of the log does not affect later scrubs.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { windowBytes } from "../../../src/storage/DirectFile.ts"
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
