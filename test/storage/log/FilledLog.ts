/**
 * A data directory with a log of known contents, and assertions about reopening it.
 */
import { assert } from "@effect/vitest"
import { Arbitrary, Context, Effect, Layer, Result, Schema } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { NodeId, StoreId } from "../../../src/raft/Membership.ts"
import { tempDir } from "../../support/TempDir.ts"
import { copyFiles, flip, logFilesIn } from "./Damage.ts"
import { openSqlite } from "./Directory.ts"
import { configOf, entriesOf, hardStateOf, noopAt } from "./Entries.ts"
import { emptyModel, type Model, modelOf } from "./Model.ts"

export const n1 = NodeId.make("n1")

/** The contents that `fill` writes: the hard state in write 1, and entry n in write n + 1. */
export const filled: Model = {
  ...emptyModel,
  hardState: hardStateOf(1, n1),
  entries: [configOf(1), noopAt(2), ...entriesOf(3, 6)]
}

const others = new Map([[StoreId.make("other"), { boots: 1, matchIndex: LogIndex.make(3) }]])

const fill = Effect.fnUntraced(function*(dataDir: string) {
  const store = yield* openSqlite(dataDir, n1)
  yield* store.write({ hardState: filled.hardState, entries: [], peers: others })
  for (const entry of filled.entries) yield* store.write({ hardState: null, entries: [entry] })
})

/** Two data directories that contain the `filled` log: one was closed cleanly, and one is as a crash leaves it. */
export class FilledDirs extends Context.Service<FilledDirs, {
  readonly closed: string
  readonly crashed: string
}>()("test/FilledDirs") {
  static readonly layer = Layer.effect(
    FilledDirs,
    Effect.gen(function*() {
      const [closed, crashed] = [yield* tempDir, yield* tempDir]
      yield* Effect.scoped(Effect.andThen(fill(closed), Effect.sync(() => copyFiles(closed, crashed))))
      return { closed, crashed }
    })
  )
}

/** Returns a private copy of the cleanly closed or the crashed data directory. */
export const copyOf = Effect.fnUntraced(function*(which: "closed" | "crashed") {
  const dataDir = yield* tempDir
  copyFiles((yield* FilledDirs)[which], dataDir)
  return dataDir
})

export const reopen = (dataDir: string) =>
  Effect.scoped(Effect.map(openSqlite(dataDir, n1), ({ recovered }) => recovered))

export const expectOpenFailure = Effect.fnUntraced(function*(dataDir: string, reason: string, message: string) {
  const files = logFilesIn(dataDir)
  const first = yield* Effect.flip(reopen(dataDir))
  assert.strictEqual(first.reason, reason, first.message)
  assert.include(first.message, message)
  assert.include(first.message, dataDir)
  assert.deepStrictEqual(logFilesIn(dataDir), files, "a failed open must not modify the log")
})

/** Flips one bit of a file, at a position given in ten-thousandths of its length. */
export const flipAt = (dataDir: string, name: string, at: Place): void => {
  const path = join(dataDir, name)
  flip(path, Math.floor(readFileSync(path).length * at.place / 10_000), 1 << at.bit)
}

/** Opens a damaged log, which must either be rejected and left unchanged, or have its original contents. */
export const expectDetectedOrHarmless = Effect.fnUntraced(function*(dataDir: string) {
  const files = logFilesIn(dataDir)
  const result = yield* Effect.result(reopen(dataDir))
  if (Result.isSuccess(result)) return assert.deepStrictEqual(modelOf(result.success), filled)
  assert.include(["corrupt", "unsupported-version"], result.failure.reason, result.failure.message)
  assert.deepStrictEqual(logFilesIn(dataDir), files)
})

interface Place {
  readonly place: number
  readonly bit: number
}

const upTo = (maximum: number) => Arbitrary.schema(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum })))

export const anyPlace = { place: upTo(9999), bit: upTo(7) }
