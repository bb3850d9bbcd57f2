/** Tests that the hash by which replicas are compared covers every block of their state. */
import { assert, it } from "@effect/vitest"
import { Array, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { createHash } from "node:crypto"
import { hashOf } from "../../../src/node/comparison/StateHash.ts"
import { acquire } from "../../lock/support/commands.ts"
import { bytesOf, snapshotChunksOf } from "../../lock/support/snapshots.ts"
import { Story } from "../../lock/support/Story.ts"

it.effect("the hash of a state of several blocks is the SHA-256 of its whole snapshot", () =>
  Effect.gen(function*() {
    const { table } = new Story({ ann: 1_000 })
    table.apply(1, Array.makeBy(60, (at) => acquire("a", "ann", { lock: `${at}`, value: `${at}`.padEnd(4_000) })))
    assert.isAbove(snapshotChunksOf(table.snapshot()).length, 3)
    const hashing = yield* Effect.forkChild(hashOf(table.snapshot()))
    yield* TestClock.adjust("1 second")
    assert.strictEqual(yield* Fiber.join(hashing), createHash("sha256").update(bytesOf(table)).digest("hex"))
  }))
