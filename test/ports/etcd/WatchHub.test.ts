/** Followers that are idle or slow while the log of revisions moves on. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import { Watcher } from "../../../src/ports/etcd/WatchHub.ts"
import { client, memoryCluster, memoryPort } from "./support/MemoryPort.ts"

/** Writes more text than the log keeps, in changes of one key. */
const overflow = Effect.fnUntraced(function*({ lease, txn }: Effect.Success<typeof memoryPort>, key: string) {
  const put = { key: Buffer.from(key), value: Buffer.alloc(4_000, "x"), lease: yield* lease }
  for (let count = 0; count < 1_100; count++) yield* txn({ success: [{ put }] })
})

it.effect("An idle watch is not canceled as compacted when only other keys change", () =>
  Effect.gen(function*() {
    const port = yield* memoryPort
    const from = Number((yield* port.range({ key: Buffer.from("idle") })).header!.revision) + 1
    const follow = port.context.hub.follow(client, { start: "idle/", end: "idle0" }, new Watcher(from), Effect.fail)
    const first = yield* Effect.forkChild(Effect.flip(follow), { startImmediately: true })
    yield* overflow(port, "busy")
    yield* port.txn({ success: [{ put: { key: Buffer.from("idle/a"), lease: yield* port.lease } }] })
    const events = yield* Fiber.join(first)
    assert.deepStrictEqual(Array.isArray(events) && events.map(({ key }) => key), ["idle/a"])
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A watch that falls too far behind fails with Compacted rather than skipping events", () =>
  Effect.gen(function*() {
    const port = yield* memoryPort
    const from = Number((yield* port.range({ key: Buffer.from("busy") })).header!.revision) + 1
    const reading = yield* Latch.make()
    const follow = port.context.hub.follow(client, { start: "busy" }, new Watcher(from), () => reading.await)
    const ended = yield* Effect.forkChild(Effect.flip(follow), { startImmediately: true })
    yield* overflow(port, "busy")
    yield* reading.open
    yield* TestClock.adjust(0)
    assert.propertyVal(yield* Fiber.join(ended), "_tag", "Compacted")
  }).pipe(Effect.provide(memoryCluster)))
