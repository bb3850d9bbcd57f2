/**
 * Tests that `--rejoin` moves a node's data aside without deleting it, acts only once, and always logs a warning.
 */
import { NodeServices } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { NodeId } from "../../../src/raft/Membership.ts"
import { setAsideOnce } from "../../../src/storage/log/MoveDataAside.ts"
import { tempDir } from "../../support/TempDir.ts"
import { openSqlite } from "./Directory.ts"

/** Moves the data aside, and returns the logged warning. */
const rejoin = (dataDir: string) =>
  Effect.gen(function*() {
    const logged: Array<string> = []
    const logger = Logger.make<unknown, void>(({ logLevel, message }) => logged.push(`${logLevel}: ${String(message)}`))
    yield* setAsideOnce(dataDir).pipe(Effect.provide([NodeServices.layer, Logger.layer([logger])]))
    assert.lengthOf(logged, 1)
    return logged[0] ?? ""
  })

const storeIdIn = (dataDir: string) =>
  Effect.scoped(Effect.map(openSqlite(dataDir, NodeId.make("n1")), ({ recovered }) => recovered.storeId))

describe("A node that rejoins", () => {
  it.effect("--rejoin moves the old data aside, and the node starts with a new store ID", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const before = yield* storeIdIn(dataDir)
      const log = readFileSync(join(dataDir, "log.sqlite"))
      const logged = yield* rejoin(dataDir)
      assert.match(logged, /^Warn: --rejoin: moved this node's data to \S+\/set-aside-1; joining as a new/)
      assert.deepEqual(readFileSync(join(dataDir, "set-aside-1", "log.sqlite")), log)
      assert.isFalse(existsSync(join(dataDir, "log.sqlite")))
      assert.notStrictEqual(yield* storeIdIn(dataDir), before)
    }))

  it.effect("--rejoin has no effect on a node that has already rejoined", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      yield* storeIdIn(dataDir)
      yield* rejoin(dataDir)
      const joined = yield* storeIdIn(dataDir)
      assert.match(yield* rejoin(dataDir), /^Warn: --rejoin has no effect because this node has already rejoined/)
      assert.strictEqual(yield* storeIdIn(dataDir), joined)
      rmSync(join(dataDir, "rejoined"))
      assert.match(yield* rejoin(dataDir), /set-aside-2; joining/)
      assert.includeMembers(readdirSync(dataDir), ["set-aside-1", "set-aside-2"])
    }))

  it.effect("--rejoin logs a warning if there is no data to move aside", () =>
    Effect.gen(function*() {
      const dataDir = join(yield* tempDir, "new")
      assert.strictEqual(
        yield* rejoin(dataDir),
        `Warn: --rejoin: ${dataDir} had no data to move aside; joining as a new member`
      )
    }))

  it.effect("--rejoin fails if the data directory is a regular file", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "file")
      writeFileSync(file, "")
      const error = yield* Effect.flip(Effect.provide(setAsideOnce(file), NodeServices.layer))
      assert.strictEqual(error.reason, "not-writable")
      assert.include(error.message, file)
    }))
})
