/** A restore of a backup with the minimum holds of later exports keeps each hold for the time that it had left. */
import { NodeFileSystem } from "@effect/platform-node"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Backup from "../../../src/node/backup/Backup.ts"
import { withMinimumHolds } from "../../../src/node/backup/MinimumHolds.ts"
import { backupBytes } from "../../cli/support/BackupFile.ts"
import { acquire, leave, name, release, tick } from "../../lock/support/commands.ts"
import { snapshotChunksOf } from "../../lock/support/snapshots.ts"
import { Story } from "../../lock/support/Story.ts"
import { tempDir } from "../../support/TempDir.ts"

const bytesOf = ({ table }: Story) => backupBytes(snapshotChunksOf(table.snapshot()))

/** Restores the backup. `holdersAfter` advances the new cluster's clock, and counts the holders of a lock. */
const restore = Effect.fnUntraced(function*(backup: Buffer, later: Buffer) {
  const directory = yield* tempDir
  const write = (file: string, bytes: Uint8Array) => {
    writeFileSync(join(directory, file), bytes)
    return join(directory, file)
  }
  const merged = yield* withMinimumHolds(write("backup", backup), [write("export", later)])
  const { table } = yield* Backup.read(write("merged", merged))
  const summary = table.afterRestore({ time: 0, tokensAbove: 0, grantNow: false })
  const start = table.time
  const holdersAfter = (millis: number, lock = "l") => {
    table.apply(start + millis, [tick])
    return table.lock(name(lock), table.time).holders.length
  }
  return { ...summary, holdersAfter }
}, Effect.provide(NodeFileSystem.layer))

it.effect("a hold that began after the backup is kept, although another client held the lock in the backup", () =>
  Effect.gen(function*() {
    const story = new Story({ ann: 9_000, bob: 8_000, cy: 8_000 })
    story.at(1_000, acquire("a", "ann"))
    const backup = bytesOf(story)
    story.at(
      2_000,
      release("r", "ann", 1),
      acquire("b", "bob"),
      leave("bob", 60_000),
      acquire("c", "cy", { lock: "m" })
    )
    story.at(5_000, tick)
    const { grantsAfterMillis, holdersAfter, locksKept, tokensFrom } = yield* restore(backup, bytesOf(story))
    assert.deepStrictEqual([locksKept, grantsAfterMillis, tokensFrom], [1, 9_000, 3])
    assert.deepStrictEqual([holdersAfter(57_000), holdersAfter(57_002)], [1, 0])
  }))

it.effect("a hold in the backup is extended to the end of the lock's next hold", () =>
  Effect.gen(function*() {
    const story = new Story({ ann: 9_000, bob: 90_000 })
    story.at(1_000, acquire("a", "ann"), leave("ann", 2_000))
    const backup = bytesOf(story)
    story.at(10_000, acquire("b", "bob"), leave("bob", 60_000))
    const { holdersAfter } = yield* restore(backup, bytesOf(story))
    assert.deepStrictEqual([holdersAfter(60_000), holdersAfter(60_002)], [1, 0])
  }))

it.effect("a semaphore gets its new holds, and a hold in both states is neither doubled nor shortened", () =>
  Effect.gen(function*() {
    const story = new Story({ ann: 9_000, bob: 90_000 })
    story.at(1_000, acquire("a", "ann", { permits: 3 }), leave("ann", 60_000))
    const backup = bytesOf(story)
    story.at(31_000, acquire("b", "bob", { permits: 3 }), leave("bob", 10_000))
    const { holdersAfter } = yield* restore(backup, bytesOf(story))
    assert.deepStrictEqual([10_000, 10_002, 60_000, 60_002].map((millis) => holdersAfter(millis)), [2, 1, 1, 0])
  }))

it.effect("more holds than fit into one block of a snapshot are all kept", () =>
  Effect.gen(function*() {
    const sessions = Array.from({ length: 5_000 }, (_, at) => `job${at}`)
    const story = new Story(Object.fromEntries(sessions.map((session) => [session, 9_000])))
    const backup = bytesOf(story)
    story.at(1_000, ...sessions.flatMap((job) => [acquire(job, job, { lock: job }), leave(job, 60_000)]))
    assert.strictEqual((yield* restore(backup, bytesOf(story))).locksKept, 5_000)
  }))
