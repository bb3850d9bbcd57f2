/** When an issuer's keys are downloaded, and how long they stay usable. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import { IssuerKeys } from "../../../src/server/identity/IssuerKeys.ts"
import type { SavedKeys } from "../../../src/server/identity/IssuerKeysFile.ts"

const published = (kids: ReadonlyArray<string>) => ({
  iss: "i",
  keys: kids.map((kid) => ({ thumbprint: kid, jwk: { kid } }))
})

const startWith = Effect.fnUntraced(function*(isDown: boolean, saved: Effect.Effect<SavedKeys | undefined>) {
  const issuer = { kids: ["a"], isDown, downloads: 0, logs: [] as Array<string> }
  const fetch = Effect.suspend(() => {
    issuer.downloads += 1
    return issuer.isDown ? Effect.fail("down") : Effect.succeed(published(issuer.kids))
  })
  const logger = Logger.layer([Logger.make(({ logLevel }) => void issuer.logs.push(logLevel))])
  const options = { name: "i", fetch, ageMillisMax: 3_600_000, saved, save: () => {} }
  const keys = yield* Effect.provide(IssuerKeys.make(options), logger)
  const find = (kid?: string) =>
    Effect.match(keys.find(kid), { onSuccess: ([key]) => key ? "found" : "unknown", onFailure: () => "retry" })
  return { issuer, keys, find }
})

const start = Effect.tap(
  startWith(false, Effect.undefined),
  ({ find }) => Effect.map(find("a"), (result) => assert.strictEqual(result, "found"))
)

it.effect("Known keys are served from the cache, which is refreshed every five minutes", () =>
  Effect.gen(function*() {
    const { find, issuer } = yield* start
    yield* TestClock.adjust("299 seconds")
    assert.deepStrictEqual([yield* find("a"), issuer.downloads], ["found", 1])
    yield* TestClock.adjust("1 second")
    assert.strictEqual(issuer.downloads, 2)
  }))

it.effect("A new key is found at its first use, and concurrent callers share the download", () =>
  Effect.gen(function*() {
    const { find, issuer } = yield* start
    yield* TestClock.adjust("10 seconds")
    issuer.kids = ["b", "a"]
    assert.deepStrictEqual(yield* Effect.all([find("b"), find("b")], { concurrency: 2 }), ["found", "found"])
    assert.strictEqual(issuer.downloads, 2)
  }))

it.effect("Any number of unknown key IDs causes at most one download in ten seconds", () =>
  Effect.gen(function*() {
    const { find, issuer } = yield* start
    for (let at = 0; at < 590; at++) {
      assert.notStrictEqual(yield* find(`invented-${at}`), "found")
      yield* TestClock.adjust("100 millis")
    }
    assert.strictEqual(issuer.downloads, 6)
  }))

it.effect("A key ID is reported as unknown only after a download that looked for it, and until then as retryable", () =>
  Effect.gen(function*() {
    const { find } = yield* start
    assert.strictEqual(yield* find("b"), "retry")
    yield* TestClock.adjust("10 seconds")
    assert.deepStrictEqual([yield* find("b"), yield* find("b"), yield* find("c")], ["unknown", "unknown", "retry"])
  }))

it.effect("During an outage, keys stay usable until their maximum age, and the node warns once", () =>
  Effect.gen(function*() {
    const { find, issuer } = yield* start
    issuer.isDown = true
    yield* TestClock.adjust("3599 seconds")
    assert.deepStrictEqual([yield* find("a"), yield* find("b")], ["found", "retry"])
    yield* TestClock.adjust("1 second")
    assert.strictEqual(yield* find("a"), "retry")
    issuer.isDown = false
    yield* TestClock.adjust("10 seconds")
    assert.strictEqual(yield* find("a"), "found")
    assert.deepStrictEqual(issuer.logs, ["Info", "Warn", "Info"])
  }))

it.effect("A key that a download no longer contains is marked as withdrawn, and the others are not", () =>
  Effect.gen(function*() {
    const { issuer, keys } = yield* start
    issuer.kids = ["a", "b"]
    yield* TestClock.adjust("5 minutes")
    const [[a], [b]] = [yield* keys.find("a"), yield* keys.find("b")]
    issuer.kids = ["b"]
    yield* TestClock.adjust("5 minutes")
    assert.deepStrictEqual([a?.signingKey.isWithdrawn, b?.signingKey.isWithdrawn], [true, false])
  }))

it.effect("Saved keys are usable until the maximum age of their download, not of the restart", () =>
  Effect.gen(function*() {
    yield* TestClock.setTime(3_000_000)
    const { find, keys } = yield* startWith(true, Effect.succeed({ ...published(["a"]), downloadedAt: 0 }))
    yield* TestClock.adjust("599 seconds")
    assert.deepStrictEqual([yield* find("a"), keys.ageMillis], ["found", 3_599_000])
    yield* TestClock.adjust("1 second")
    assert.strictEqual(yield* find("a"), "retry")
  }))

it.effect.each([[60_000, "found"], [60_001, "retry"]] as const)(
  "Saved keys with a download time in the future are used only within a minute: %j",
  ([downloadedAt, expected]) =>
    Effect.gen(function*() {
      const { find } = yield* startWith(true, Effect.succeed({ ...published(["a"]), downloadedAt }))
      assert.strictEqual(yield* find("a"), expected)
    })
)

it.effect("Saved keys that are read after the first download do not bring back a withdrawn key", () =>
  Effect.gen(function*() {
    const saved = Effect.succeed({ ...published(["withdrawn"]), downloadedAt: 0 })
    const { find } = yield* startWith(false, Effect.delay(saved, "5 seconds"))
    yield* TestClock.adjust("10 seconds")
    assert.deepStrictEqual([yield* find("a"), yield* find("withdrawn")], ["found", "unknown"])
  }))

it.effect("A key ID that was unknown before a refresh is retryable again, and is found once it is published", () =>
  Effect.gen(function*() {
    const { find, issuer } = yield* start
    yield* TestClock.adjust("10 seconds")
    assert.strictEqual(yield* find("b"), "unknown")
    yield* TestClock.adjust("5 minutes")
    issuer.kids = ["a", "b"]
    assert.deepStrictEqual([issuer.downloads, yield* find("b")], [3, "retry"])
    yield* TestClock.adjust("10 seconds")
    assert.strictEqual(yield* find("b"), "found")
  }))

it.effect("A key that was found several refreshes ago is marked when it is withdrawn", () =>
  Effect.gen(function*() {
    const { issuer, keys } = yield* start
    const [a] = yield* keys.find("a")
    yield* TestClock.adjust("10 minutes")
    assert.isFalse(a?.signingKey.isWithdrawn)
    issuer.kids = ["b"]
    yield* TestClock.adjust("5 minutes")
    assert.isTrue(a?.signingKey.isWithdrawn)
  }))

it.effect("After an outage, refreshes are five minutes apart again, and an unknown key ID is reported as unknown", () =>
  Effect.gen(function*() {
    const { find, issuer } = yield* startWith(true, Effect.undefined)
    assert.strictEqual(yield* find("a"), "retry")
    issuer.isDown = false
    yield* TestClock.adjust("5 minutes")
    assert.deepStrictEqual([issuer.downloads, yield* find("b")], [2, "unknown"])
  }))
