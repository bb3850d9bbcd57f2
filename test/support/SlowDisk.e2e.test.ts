/**
 * Tests the disk fault injector on a small program, so that a test of a slow node cannot pass on a healthy disk.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { run, untilPrints } from "./Holdfast.ts"
import * as PowerLoss from "./PowerLoss.ts"
import * as SlowDisk from "./SlowDisk.ts"
import { tempDir } from "./TempDir.ts"
import { until, untilTrue } from "./Until.ts"

const script = `
  const fs = require("node:fs")
  const file = fs.openSync(process.argv[1], "w+")
  const step = (name, call) => { fs.writeSync(1, name + " "); call() }
  step("write", () => fs.writeSync(file, "x"))
  step("sync", () => fs.fdatasyncSync(file))
  step("read", () => fs.readSync(file, Buffer.alloc(1), 0, 1, 0))
  fs.writeSync(1, "done")`

const start = Effect.fnUntraced(function*(delays: SlowDisk.Delays, isOnDisk = true) {
  const directory = yield* tempDir
  const disk = yield* SlowDisk.make()
  yield* disk.delay(delays)
  const file = join(isOnDisk ? directory : yield* tempDir, "file")
  const args = [script, file, `--data-dir=${directory}`]
  return { disk, program: yield* run(args, { program: [process.execPath, "--eval"], within: disk.within }) }
})

const untilDelayed = (disk: SlowDisk.SlowDisk, kind: keyof SlowDisk.Delays) =>
  until(`a ${kind} is delayed`, Effect.map(disk.delayedCalls, (calls) => calls[kind] > 0 ? calls : null))

const obstacle = SlowDisk.obstacle()

describe.skipIf(obstacle !== null)(`A slow disk${obstacle === null ? "" : ` (skipped: ${obstacle})`}`, () => {
  for (const kind of ["write", "sync", "read"] as const) {
    it.live(`blocks a hung ${kind}, and no other call, until the disk is healed`, () =>
      Effect.gen(function*() {
        const { disk, program } = yield* start({ [kind]: Infinity })
        assert.deepStrictEqual(yield* untilDelayed(disk, kind), { sync: 0, write: 0, read: 0, [kind]: 1 })
        yield* untilPrints(program, new RegExp(kind))
        yield* Effect.sleep(100)
        assert.match(program.stdout(), new RegExp(`${kind} $`))
        yield* disk.heal
        yield* program.ended
        assert.strictEqual(program.stdout(), "write sync read done")
      }))
  }

  it.live("completes a delayed call without being healed", () =>
    Effect.gen(function*() {
      const { disk, program } = yield* start({ sync: 20, write: 20, read: 20 })
      assert.strictEqual((yield* program.ended).code, 0)
      assert.deepStrictEqual(yield* disk.delayedCalls, { sync: 1, write: 1, read: 1 })
    }))

  it.live("does not delay files in other directories", () =>
    Effect.gen(function*() {
      const { program } = yield* start({ sync: Infinity, write: Infinity, read: Infinity }, false)
      assert.strictEqual((yield* program.ended).code, 0)
    }))

  it.live("lets SIGKILL end a process whose sync hangs", () =>
    Effect.gen(function*() {
      const { disk, program } = yield* start({ sync: Infinity })
      yield* untilDelayed(disk, "sync")
      yield* program.kill("SIGKILL")
      assert.strictEqual((yield* program.ended).signal, "SIGKILL")
    }))
})

/** Replaces a file atomically, with four syncs, and then syncs another file. */
const replaceFile = `
  const fs = require("node:fs")
  const sync = (path) => fs.fsyncSync(fs.openSync(path))
  fs.writeFileSync("file", "old"); sync("."); sync("file")
  fs.appendFileSync("file", " and unsynced")
  fs.writeFileSync("part", "new"); sync("part")
  fs.renameSync("part", "file"); sync(".")
  fs.writeFileSync("unsynced", ""); sync("unsynced")`

describe.skipIf(obstacle !== null)("A power loss", () => {
  it.live.each([
    { syncs: 0, interrupted: ".", files: [] },
    { syncs: 1, interrupted: "file", files: ["file: "] },
    { syncs: 3, interrupted: ".", files: ["file: old"] },
    { syncs: 4, interrupted: "unsynced", files: ["file: new"] },
    { syncs: 4, skipped: "/part", interrupted: "unsynced", files: ["file: "] }
  ])(
    "after $syncs syncs leaves $files (skipped: $skipped)",
    ({ files, interrupted, skipped = "", syncs }) =>
      Effect.gen(function*() {
        const [cwd, disk] = [yield* tempDir, yield* PowerLoss.makeDisk({ skipped })]
        yield* disk.cutPowerAfter(syncs)
        const args = [replaceFile, "--", `--data-dir=${cwd}`]
        const program = yield* run(args, { cwd, program: [process.execPath, "--eval"], within: disk.within })
        yield* untilTrue(() => disk.interrupted(cwd) !== null)
        assert.strictEqual(disk.interrupted(cwd), interrupted)
        yield* Effect.andThen(program.kill("SIGKILL"), program.ended)
        yield* disk.restorePower(cwd, false)
        assert.deepStrictEqual(
          readdirSync(cwd).map((name) => `${name}: ${readFileSync(join(cwd, name), "utf8")}`),
          files
        )
      })
  )
})
