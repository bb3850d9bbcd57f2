/**
 * Runs the log store contract in memory, and tests the in-memory disk with slow syncs.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"
import { NodeId } from "../../../src/raft/Membership.ts"
import * as LogStoreMemory from "../../../src/storage/log/LogStoreMemory.ts"
import { LogStore, LogStoreError } from "../../../src/storage/LogStore.ts"
import { logStoreContract } from "../../support/contract/LogStore.ts"
import type { Fixture } from "../../support/contract/logstore/Fixture.ts"
import { entriesOf, hardStateOf } from "./Entries.ts"

const open = (nodeId: NodeId, disk?: LogStoreMemory.MemoryDisk) =>
  Effect.map(Layer.build(LogStoreMemory.layer(disk ? { nodeId, disk } : { nodeId })), Context.get(LogStore))

const memoryFixture = Effect.sync((): Fixture => {
  const disk = LogStoreMemory.makeDisk()
  return {
    open: (nodeId) => open(nodeId, disk),
    fail: (reason) =>
      Effect.sync(() => {
        const failing = reason === null ? Effect.void : Effect.fail(new LogStoreError({ reason, message: reason }))
        disk.beforeWrite = reason === "full" ? failing : Effect.void
        disk.sync = reason === "io" ? failing : Effect.void
      })
  }
})

logStoreContract("LogStoreMemory", memoryFixture, 200)

describe("An in-memory disk", () => {
  const n1 = NodeId.make("n1")
  const write = { hardState: hardStateOf(1, n1), entries: entriesOf(1, 2) }

  it.effect("an in-memory disk is discarded with its store unless it is shared", () =>
    Effect.gen(function*() {
      yield* Effect.scoped(Effect.flatMap(open(n1), (store) => store.write(write)))
      const { recovered } = yield* open(n1)
      assert.deepStrictEqual(recovered.entries, [])
    }))

  it.effect("an in-memory disk keeps a write only once its sync has completed", () =>
    Effect.gen(function*() {
      const disk = LogStoreMemory.makeDisk()
      const store = yield* open(n1, disk)
      disk.sync = Effect.sleep("10 seconds")
      const writing = yield* Effect.forkChild(store.write(write), { startImmediately: true })
      yield* TestClock.adjust(9_999)
      assert.deepStrictEqual(disk.contents?.entries, [])
      assert.isUndefined(writing.pollUnsafe())
      yield* TestClock.adjust(1)
      yield* Fiber.join(writing)
      assert.deepStrictEqual(disk.contents?.entries, write.entries)
    }))

  it.effect("an in-memory disk loses a write if the node stops before the sync completes", () =>
    Effect.gen(function*() {
      const disk = LogStoreMemory.makeDisk()
      yield* Effect.scoped(Effect.gen(function*() {
        const store = yield* open(n1, disk)
        disk.sync = Effect.never
        const writing = yield* Effect.forkChild(store.write(write), { startImmediately: true })
        yield* Fiber.interrupt(writing)
      }))
      const { recovered } = yield* open(n1, disk)
      assert.deepStrictEqual(recovered.entries, [])
    }))
})
