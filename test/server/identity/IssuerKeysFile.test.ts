/** The file that keeps the issuers' keys across restarts. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Logger, Queue } from "effect"
import { TestClock } from "effect/testing"
import { mkdirSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { inDirectory, open } from "../../../src/server/identity/IssuerKeysFile.ts"
import { tempDir } from "../../support/TempDir.ts"

const keysAt = (downloadedAt: number) => ({ iss: "i", keys: [{ thumbprint: "t", jwk: { kid: "k" } }], downloadedAt })

it.effect("While a write hangs, saving does not wait, and afterward only the latest keys are written", () =>
  Effect.gen(function*() {
    const [writes, disk] = [yield* Queue.unbounded<string>(), Latch.makeUnsafe(false)]
    const read = Effect.succeed(JSON.stringify({ down: keysAt(0), removed: keysAt(0) }))
    const replace = (text: string) => Effect.andThen(Queue.offer(writes, text), disk.await)
    const { save } = yield* open({ read, replace }, ["up", "down"])
    save("up", keysAt(1))
    yield* Queue.take(writes)
    for (const time of [2, 3]) save("up", keysAt(time))
    yield* TestClock.adjust("1 hour")
    assert.strictEqual(yield* Queue.size(writes), 0)
    disk.openUnsafe()
    assert.deepStrictEqual(JSON.parse(yield* Queue.take(writes)), { up: keysAt(3), down: keysAt(0) })
  }))

it.effect("A read that hangs delays the start by one second", () =>
  Effect.gen(function*() {
    const opening = yield* Effect.forkChild(open({ read: Effect.never, replace: () => Effect.never }, []))
    yield* TestClock.adjust("999 millis")
    assert.isUndefined(opening.pollUnsafe())
    yield* TestClock.adjust("1 milli")
    yield* Fiber.join(opening)
  }))

it.effect("A corrupt file and a failed write are logged, and the next keys are written again", () =>
  Effect.gen(function*() {
    const logs = yield* Queue.unbounded<string>()
    const logger = Logger.layer([Logger.make(({ message }) => Queue.offerUnsafe(logs, String(message)))])
    const file = { read: Effect.succeed(`{"a":{"iss":`), replace: () => Effect.fail("full") }
    const { save, saved } = yield* Effect.provide(open(file, ["a"]), logger)
    assert.isUndefined(yield* saved("a"))
    assert.include(yield* Queue.take(logs), "Ignoring the saved")
    for (const time of [1, 2]) {
      save("a", keysAt(time))
      assert.include(yield* Queue.take(logs), "Cannot save")
    }
  }))

it.effect("A write replaces the file atomically, and a failed write keeps the previous content", () =>
  Effect.gen(function*() {
    const dataDir = yield* tempDir
    const { read, replace } = inDirectory(dataDir)
    assert.isNull(yield* read)
    yield* replace("first")
    assert.deepStrictEqual(readdirSync(dataDir), ["issuer-keys.json"])
    mkdirSync(join(dataDir, "issuer-keys.json.tmp"))
    yield* Effect.flip(replace("second"))
    assert.strictEqual(yield* read, "first")
  }))
