/** Tests direct reads, the fallback to the page cache, and which read errors mean that data is lost. */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { constants, promises } from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { corruptionOf, DirectFile } from "../../src/storage/DirectFile.ts"
import { stub } from "../support/Stub.ts"

/** A file of three bytes, whose first `open` can fail. */
const setUp = Effect.fnUntraced(function*(code?: string) {
  const close = vi.fn()
  const open = vi.spyOn(promises, "open").mockResolvedValue(stub({ read: async () => ({ bytesRead: 3 }), close }))
  if (code !== undefined) open.mockRejectedValueOnce({ code })
  syncBuiltinESMExports()
  yield* Effect.addFinalizer(() => Effect.map(Effect.sync(() => open.mockRestore()), syncBuiltinESMExports))
  const modes = () => open.mock.calls.map(([, flags]) => flags === constants.O_DIRECT ? "direct" : "cached")
  return { close, file: new DirectFile("log"), modes }
})

describe.runIf(process.platform === "linux")("With direct reads", () => {
  it.effect("reads share one descriptor and one page-aligned buffer, and a read after a close reopens the file", () =>
    Effect.gen(function*() {
      const { close, file, modes } = yield* setUp()
      const [first, second] = [yield* file.readStored(0), yield* file.readStored(0)]
      assert.isTrue(first.buffer === second.buffer && (first.buffer as ArrayBuffer).resizable)
      yield* Effect.promise(() => file.close())
      assert.strictEqual((yield* file.readStored(0)).length, 3)
      expect([modes(), close.mock.calls.length]).toEqual([["direct", "direct"], 1])
    }))

  it.effect("after the file system has rejected a direct read, all reads use the page cache", () =>
    Effect.gen(function*() {
      const { file, modes } = yield* setUp("EINVAL")
      for (const _ of [1, 2]) yield* file.readStored(0)
      expect([modes(), file.bypassesCache]).toEqual([["direct", "cached"], false])
    }))

  it.effect("any other error fails the read, and the next read is direct again", () =>
    Effect.gen(function*() {
      const { file, modes } = yield* setUp("EMFILE")
      assert.strictEqual((yield* Effect.flip(file.readStored(0))).code, "EMFILE")
      yield* file.readStored(0)
      expect(modes()).toEqual(["direct", "direct"])
    }))
})

it.effect("A read error counts as corruption only if its code means that data is lost", () =>
  Effect.gen(function*() {
    for (const code of ["ENOENT", "EIO", "Unknown system error -74", "Unknown system error -117"]) {
      assert.strictEqual(yield* corruptionOf("log", stub({ code, message: "why" })), "log cannot be read (why)")
    }
    for (const code of ["EMFILE", undefined]) {
      assert.strictEqual((yield* Effect.flip(corruptionOf("log", stub({ code, message: "why" })))).message, "why")
    }
  }))
