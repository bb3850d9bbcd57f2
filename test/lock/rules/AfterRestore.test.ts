/**
 * The lock state of a cluster restored from a backup while the old cluster may still be running.
 */
import { assert, describe, it } from "@effect/vitest"
import type { RestoreOptions } from "../../../src/lock/StateAfterRestore.ts"
import { acquire, acquireImplicit, end, name, open, queue, release, renew, token } from "../support/commands.ts"
import { bytesOf, restored as restoredTable } from "../support/snapshots.ts"
import { Story } from "../support/Story.ts"

const counter = 1_800_000_000_123_456
const ttl = 60_000

/** A backup taken at time 1,000, in which `ann` holds `l` with token 1 and `bob` waits for it. */
const backup = () => {
  const story = new Story({ ann: 15_000, bob: ttl })
  story.at(1_000, acquire("a", "ann"), queue("b", "bob"))
  return story
}

const restored = (options: Partial<RestoreOptions> = {}) => {
  const story = backup()
  const facts = story.table.afterRestore({ time: 0, tokensAbove: counter, grantNow: false, ...options })
  return { story, facts }
}

/** Returns the first grant of the restored cluster, which shows its first token. */
const firstToken = (options: Partial<RestoreOptions>) => {
  const { story } = restored({ ...options, grantNow: true })
  return story.at(2_000, open("cy", ttl), acquire("c", "cy"))[1]
}

describe("A restore from a backup", () => {
  it("afterRestore reports the ended sessions, the freed locks, the token counter and the grant delay", () => {
    assert.deepStrictEqual(restored().facts, {
      sessionsEnded: 2,
      locksFreed: 1,
      locksKept: 0,
      completionsKept: 0,
      tokensBefore: 1,
      tokensFrom: counter,
      grantsAfterMillis: ttl
    })
  })

  it("a restore ends all sessions, so that no lock is held or waited for", () => {
    const { story } = restored()
    assert.isFalse(story.table.hasSessions)
    assert.strictEqual(story.look(), "free, delay 60000")
    assert.isFalse(story.table.check(name("l"), token(1)))
    assert.deepStrictEqual(story.at(1_001, renew("ann"), release("r", "ann", 1), acquire("again", "bob")), [
      "renew ann: SessionExpired",
      "r: NotHolder",
      "again: SessionExpired"
    ])
  })

  it("a restore keeps grants that have no expiry, and frees all other locks", () => {
    const story = new Story({ ann: 15_000, bob: ttl })
    story.at(1_000, acquireImplicit("a", "redis", { implicitSession: { ttlMs: Infinity, label: "redis" }, value: "v" }))
    story.at(1_000, queue("b", "bob"), acquire("c", "ann", { lock: "other" }))
    const facts = story.table.afterRestore({ time: 5_000, tokensAbove: counter, grantNow: false })
    assert.deepInclude(facts, { sessionsEnded: 2, locksFreed: 1, locksKept: 1, grantsAfterMillis: ttl })
    const [holder] = story.table.lock(name("l"), 5_000).holders
    assert.deepInclude(holder, { label: "redis", token: token(1), value: "v", expires: "never" })
    assert.strictEqual(restoredTable([bytesOf(story.table)]).digest(), story.table.digest())
    // Its waiter is granted, even if the lock is released while grants are still withheld.
    assert.deepStrictEqual(story.at(6_000, open("cy", 2 * ttl), queue("d", "cy")), [
      "open cy: SessionOpened for 120000"
    ])
    assert.deepStrictEqual(story.at(7_000, release("r", "redis", 1)), ["r: Released"])
    assert.deepStrictEqual(story.at(5_000 + ttl - 1), [])
    assert.deepStrictEqual(story.at(5_000 + ttl), [`d: granted #${counter + 1} for 61000`])
  })

  it("waiters for a semaphore with a surviving holder are granted when the post-restore delay ends", () => {
    const story = new Story()
    story.at(
      1_000,
      acquireImplicit("a", "redis", { implicitSession: { ttlMs: Infinity, label: "redis" }, permits: 3 }),
      open("ann", ttl)
    )
    story.table.afterRestore({ time: 0, tokensAbove: counter, grantNow: false })
    const asked = { permits: 3, waitMs: 2 * ttl }
    story.at(2_000, open("cy", 2 * ttl), queue("b", "cy", asked), open("dan", 2 * ttl), queue("c", "dan", asked))
    const copy = restoredTable([bytesOf(story.table)])
    assert.deepStrictEqual(copy.nextDeadline(), story.table.nextDeadline())
    assert.deepStrictEqual(story.at(1_000 + ttl), [
      `b: granted #${counter + 1} for 61000`,
      `c: granted #${counter + 2} for 61000`
    ])
    assert.lengthOf(copy.apply(1_000 + ttl, []), 2)
  })

  it("the restored clock continues from the backup's time, or from a later time if one is given", () => {
    assert.deepStrictEqual([restored().story.table.time, restored({ time: 5_000 }).story.table.time], [1_000, 5_000])
  })
})

describe("Fencing tokens after a restore", () => {
  it("the first token after a restore follows `tokensAbove`", () => {
    assert.strictEqual(firstToken({}), `c: granted #${counter + 1} for ${ttl}`)
  })

  it("a restore never lowers the backup's token counter", () => {
    assert.strictEqual(firstToken({ tokensAbove: 0 }), `c: granted #2 for ${ttl}`)
  })
})

describe("The grant delay after a restore", () => {
  it("a non-blocking acquire during the grant delay is rejected with the remaining time", () => {
    const { story } = restored()
    assert.deepStrictEqual(story.at(11_000, open("cy", ttl), acquire("c", "cy")), [
      "open cy: SessionOpened for 60000",
      "c: free, delay 50000"
    ])
    assert.strictEqual(story.look(), "free, delay 50000")
    assert.strictEqual(story.look("another"), "free, delay 50000")
  })

  it("waiters queue during the grant delay, and are granted in order exactly when it ends", () => {
    const { story } = restored()
    story.at(2_000, open("cy", 99_000), open("di", 99_000), queue("c", "cy"), queue("d", "di"))
    story.at(2_001, queue("m", "cy", { lock: "m" }))
    assert.strictEqual(story.table.nextDeadline(), 61_000)
    assert.deepStrictEqual(story.at(60_999), [])
    assert.deepStrictEqual(story.at(61_000), [
      `c: granted #${counter + 1} for 40000`,
      `m: granted #${counter + 2} for 40000`
    ])
    assert.strictEqual(story.look(), `held by cy#${counter + 1}, 1 wait`)
    assert.deepStrictEqual(story.at(61_001, release("r", "cy", counter + 1)), [
      "r: Released",
      `d: granted #${counter + 3} for 39999`
    ])
  })

  it("a wait or session that expires during the grant delay gets no grant", () => {
    const { story } = restored()
    story.at(1_000, open("cy", 59_999), open("di", 99_000), queue("c", "cy"))
    story.at(2_000, acquire("d", "di", { waitMs: 58_999 }), acquire("e", "di", { owner: "e", waitMs: 59_000 }))
    assert.deepStrictEqual(story.at(61_000), [
      "c: SessionExpired",
      "d: WaitTimedOut",
      `e: granted #${counter + 1} for 39000`
    ])
  })

  it("the grant delay leaves no deadline pending once all waiters have left", () => {
    const { story } = restored()
    story.at(2_000, open("cy", 99_000), queue("c", "cy"))
    story.at(2_001, end("cy"))
    assert.strictEqual(story.table.nextDeadline(), undefined)
    assert.deepStrictEqual(story.at(61_000), [])
  })

  it("an acquire after the grant delay is granted immediately", () => {
    const { story } = restored()
    assert.strictEqual(
      story.at(61_000, open("cy", ttl), acquire("c", "cy"))[1],
      `c: granted #${counter + 1} for ${ttl}`
    )
    assert.strictEqual(story.look(), `held by cy#${counter + 1}`)
  })

  it("`grantNow` skips the grant delay", () => {
    const { facts, story } = restored({ grantNow: true })
    assert.strictEqual(facts.grantsAfterMillis, 0)
    assert.strictEqual(
      story.at(1_000, open("cy", ttl), acquire("c", "cy"))[1],
      `c: granted #${counter + 1} for ${ttl}`
    )
  })

  it("a second restore preserves the remaining grant delay", () => {
    const { story } = restored()
    story.at(11_000, open("cy", 1_000))
    assert.strictEqual(
      story.table.afterRestore({ time: 0, tokensAbove: counter, grantNow: false }).grantsAfterMillis,
      50_000
    )
  })

  it("at most 1,000 locks are granted per log entry when the grant delay ends", () => {
    const { story } = restored()
    const locks = Array.from({ length: 2_500 }, (_, i) => `lock ${i}`)
    story.at(2_000, open("cy", 99_000), ...locks.map((lock) => queue(lock, "cy", { lock })))
    assert.strictEqual(story.at(61_000).length, 1_000)
    assert.strictEqual(story.table.nextDeadline(), 61_001)
    // A new acquire does not overtake the waiter of a lock that has not been processed yet.
    assert.deepStrictEqual(story.at(61_000, queue("late", "cy", { lock: "lock 2400", owner: "late" })).slice(-1), [
      `lock 2400: granted #${counter + 2_001} for 40000`
    ])
    assert.strictEqual(story.at(61_001).length, 499)
    assert.strictEqual(story.table.nextDeadline(), 101_001)
  })
})
