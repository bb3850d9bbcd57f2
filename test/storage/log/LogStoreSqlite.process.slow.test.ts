/**
 * Tests the log store in child processes: killed, started twice, on a full disk and on a failing disk.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { chmodSync } from "node:fs"
import { join } from "node:path"
import { NodeId } from "../../../src/raft/Membership.ts"
import { runSync } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import type { ChildReport } from "./child.main.ts"
import { type Child, startChild } from "./ChildProcess.ts"
import { openSqlite } from "./Directory.ts"
import { commandOf } from "./Entries.ts"

const n1 = NodeId.make("n1")

const lastAcknowledged = (output: ReadonlyArray<ChildReport>) =>
  output.reduce((last, line) => "acknowledged" in line ? line.acknowledged : last, 0)

/** Waits until the child has acknowledged an entry, kills it, and returns the last entry that it acknowledged. */
const killAfter = Effect.fnUntraced(function*(child: Child, index: number) {
  const received: Array<ChildReport> = []
  while (lastAcknowledged(received) < index) {
    const output = yield* child.next
    assert.isDefined(output)
    received.push(output)
  }
  yield* child.kill
  return lastAcknowledged([...received, ...yield* child.rest])
})

describe("A process with a log", () => {
  it.live("a log keeps every acknowledged write when its process is killed repeatedly", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      let acknowledged = 0
      for (const more of [1, 60]) {
        acknowledged = yield* killAfter(yield* startChild(dataDir, "write"), acknowledged + more)
      }
      const { recovered: { entries } } = yield* openSqlite(dataDir, n1)
      assert.isAtLeast(entries.length, acknowledged)
      // One write may be durable without having been acknowledged.
      assert.isAtMost(entries.length, acknowledged + 1)
      for (const entry of entries) {
        assert.deepStrictEqual(entry, commandOf(entry.index, new Uint8Array(300).fill(entry.index)))
      }
    }))

  it.live("a data directory is locked against other processes for exactly as long as its process runs", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const child = yield* startChild(dataDir, "hold")
      assert.deepStrictEqual(yield* child.next, { opened: 0 })

      const second = yield* startChild(dataDir, "hold")
      assert.deepStrictEqual(yield* second.next, { failed: "in-use" })
      const error = yield* Effect.flip(Effect.scoped(openSqlite(dataDir, n1)))
      assert.strictEqual(error.reason, "in-use")
      assert.include(error.message, dataDir)

      yield* child.kill
      const { recovered } = yield* openSqlite(dataDir, n1)
      assert.deepStrictEqual(recovered.entries, [])
    }))

  it.live.runIf(canBeNobody())(
    "the log store reports an unwritable file as a permission error, not a disk failure",
    () =>
      Effect.gen(function*() {
        const directory = yield* tempDir
        const dataDir = join(directory, "data")
        yield* Effect.scoped(openSqlite(dataDir, n1))
        for (const name of ["LOCK", "log.sqlite", "log.watermark"]) {
          runSync("sh", [
            "-c",
            `chmod 755 "$0" && chown -R 65534 "$0" && chmod 444 "$1"`,
            directory,
            join(dataDir, name)
          ])
          const child = yield* startChild(dataDir, "hold", `${asNobody} "$@"`)
          assert.deepStrictEqual(yield* child.rest, [{ failed: "not-writable" }], name)
          chmodSync(join(dataDir, name), 0o600)
        }
      })
  )

  // SQLite reports exceeding the file size limit as an I/O error, not as a full disk.
  it.live("the log store rejects all further writes after an I/O error", () =>
    Effect.gen(function*() {
      const dataDir = join(yield* tempDir, "data")
      const child = yield* startChild(dataDir, "fill", `trap "" XFSZ; ulimit -f 600; exec "$@"`)
      const output = yield* child.rest
      const last = lastAcknowledged(output)
      assert.isAtLeast(last, 1)
      assert.deepStrictEqual(output.slice(last + 1), [{ failed: "io" }, { failed: "io" }])
      // Opening the log writes to it, so the limit must no longer apply.
      const { recovered } = yield* openSqlite(dataDir, n1)
      assert.lengthOf(recovered.entries, last)
    }))

  // In the shell, $4 is the data directory, on a private 1 MiB disk. A second process reopens the log after the disk
  // has been enlarged, because opening the log writes to it.
  const onSmallDisk = `disk="\${4%/*}" && mkdir "$disk" && mount -t tmpfs -o size=1m none "$disk" && ` +
    `head -c 200000 /dev/zero > "$4.ballast" && "$@" && mount -o remount,size=4m "$disk" && ` +
    `exec "$1" "$2" "$3" "$4" hold < /dev/null`

  it.live.runIf(canMount())(
    "the log store loses nothing when its disk is full, and continues once there is space",
    () =>
      Effect.gen(function*() {
        const dataDir = join(yield* tempDir, "disk", "data")
        const child = yield* startChild(dataDir, "fill", `exec unshare -Urm sh -c '${onSmallDisk}' sh "$@"`)
        const output = yield* child.rest
        const last = output.findIndex((line) => "failed" in line) - 1
        assert.isAtLeast(last, 1)
        assert.deepStrictEqual(output.slice(last + 1), [
          { failed: "full" },
          { acknowledged: last + 1 },
          { opened: last + 1 }
        ])
      })
  )
})

/** Root may write any file. */
const asNobody = "exec setpriv --reuid 65534 --clear-groups"

/** Whether this process is root and another user can read these files. */
function canBeNobody(): boolean {
  return runSync("sh", ["-c", `${asNobody} test -r "$0"`, import.meta.filename]).status === 0
}

/** Whether this machine allows mounting a small private file system. */
function canMount(): boolean {
  return runSync("sh", ["-c", "unshare -Urm mount -t tmpfs none /mnt"]).status === 0
}
