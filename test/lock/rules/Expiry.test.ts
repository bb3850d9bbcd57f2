/** Tests when sessions, waits and grants expire, and in which order. */
import { assert, describe, it } from "@effect/vitest"
import { renewalsFirst } from "../../../src/lock/LockCommand.ts"
import { acquire, acquireImplicit, end, open, queue, release, renew, tick } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

describe("A session's lock", () => {
  it("a lock passes to a waiter only after the TTL has fully elapsed", () => {
    const story = new Story({ ann: 1_000, bob: 9_000 })
    story.at(10, acquire("a", "ann"), queue("b", "bob"))
    // At timestamp 1,000, as little as 999.001 ms may have elapsed.
    assert.deepStrictEqual(story.at(1_000, tick), [])
    assert.deepStrictEqual(story.at(1_001, tick), ["b: granted #2 for 7999"])
  })

  it("a lock expires one TTL after the last accepted renewal", () => {
    const story = new Story({ ann: 1_000, bob: 9_000 })
    story.at(10, acquire("a", "ann"), queue("b", "bob"))
    assert.deepStrictEqual(story.at(999, renew("ann")), ["renew ann: SessionRenewed for 1000"])
    assert.deepStrictEqual(story.at(1_999), [])
    assert.deepStrictEqual(story.at(2_000), ["b: granted #2 for 7000"])
  })

  it("a renewal with an older timestamp does not make a session expire earlier", () => {
    const story = new Story({ ann: 1_000 })
    story.at(500, renew("ann"))
    story.at(100, renew("ann"))
    assert.deepStrictEqual(story.table.time, 500)
    assert.deepStrictEqual(story.table.nextDeadline(), 1_501)
  })

  it("an acquire or a release does not renew its session", () => {
    const story = new Story({ ann: 1_000 })
    story.at(900, acquire("a", "ann"), release("r", "ann", 1))
    assert.deepStrictEqual(story.table.nextDeadline(), 1_001)
  })
})

describe("Late or mismatched requests", () => {
  it.each([
    ["a renewal", renew("ann", "x"), "x: SessionExpired"],
    ["a retry", acquire("x", "ann"), "x: SessionExpired"],
    ["a duplicate acquire", acquire("a", "ann"), "a: SessionExpired"],
    ["a release", release("x", "ann", 1), "x: NotHolder"],
    ["an EndSession", end("ann", "x"), "x: SessionEnded"]
  ])("%s in the first entry after the deadline cannot revive the session", (_, command, line) => {
    const story = new Story({ ann: 1_000 })
    story.at(10, acquire("a", "ann"))
    assert.deepStrictEqual(story.at(1_000), [])
    assert.deepStrictEqual(story.look(), "held by ann#1")
    assert.deepStrictEqual(story.at(1_001, command), [line])
    assert.deepStrictEqual(story.look(), "free")
  })

  it.each([
    ["by another owner", release("x", "ann", 1, { owner: "o" })],
    ["with another token", release("x", "ann", 2)],
    ["by another session", release("x", "bob", 1)],
    ["of another lock", release("x", "ann", 1, { lock: "other" })]
  ])("a release %s frees nothing", (_, command) => {
    const story = new Story({ ann: 1_000, bob: 1_000 })
    story.at(10, acquire("a", "ann"))
    assert.deepStrictEqual(story.at(11, command), ["x: NotHolder"])
    assert.deepStrictEqual(story.look(), "held by ann#1")
  })

  it("a release without an owner matches by session and token", () => {
    const story = new Story({ ann: 1_000 })
    story.at(10, acquire("a", "ann", { owner: "o" }))
    assert.deepStrictEqual(story.at(11, release("x", "ann", 1)), ["x: Released"])
    assert.deepStrictEqual(story.look(), "free")
  })

  it("a release does not remove the same owner's waiter", () => {
    const story = new Story({ ann: 1_000, bob: 1_000 })
    story.at(10, acquire("a", "ann"), queue("b", "bob"))
    assert.deepStrictEqual(story.at(11, release("x", "bob", 1)), ["x: NotHolder"])
    assert.deepStrictEqual(story.look(), "held by ann#1, 1 wait")
  })
})

describe("The end of a session", () => {
  const story = () => {
    const story = new Story({ ann: 1_000, bob: 9_000 })
    story.at(1, acquire("a", "ann", { lock: "k" }), acquire("b", "bob", { lock: "l" }))
    story.at(2, queue("a2", "ann", { lock: "l" }), queue("b2", "bob", { lock: "k" }))
    return story
  }

  it("an expiring session loses its grants and waiters in the same log entry", () => {
    const expired = story()
    assert.deepStrictEqual(expired.at(1_001), ["a2: SessionExpired", "b2: granted #3 for 7999"])
    assert.deepStrictEqual(expired.look("l"), "held by bob#2")
  })

  it("EndSession ends a session's grants and waiters together, and is idempotent", () => {
    const ended = story()
    assert.deepStrictEqual(ended.at(3, end("ann")), [
      "a2: SessionExpired",
      "end ann: SessionEnded",
      "b2: granted #3 for 8997"
    ])
    assert.deepStrictEqual(ended.at(4, end("ann"), end("nobody")), [
      "end ann: SessionEnded",
      "end nobody: SessionEnded"
    ])
  })
})

describe("Expirations within one entry", () => {
  it("expirations are processed in deadline order, regardless of creation order", () => {
    const story = new Story({ late: 300, early: 100, holder: 9_000 })
    story.at(1, acquire("h", "holder", { lock: "z" }))
    story.at(2, queue("1", "late", { lock: "z" }), queue("2", "early", { lock: "z" }))
    story.at(3, acquire("3", "holder", { lock: "z", owner: "o", waitMs: 197 }))
    assert.deepStrictEqual(story.at(500), ["2: SessionExpired", "3: WaitTimedOut", "1: SessionExpired"])
  })

  it("grants that follow expirations get their tokens in deadline order", () => {
    const story = new Story({ late: 300, early: 100, bob: 9_000 })
    story.at(1, acquire("1", "late", { lock: "k" }), acquire("2", "early", { lock: "m" }))
    story.at(2, queue("k", "bob", { lock: "k" }), queue("m", "bob", { lock: "m" }))
    assert.deepStrictEqual(story.at(500), ["m: granted #3 for 8500", "k: granted #4 for 8500"])
  })

  it("expirations with equal deadlines are processed in creation order", () => {
    const story = new Story({ holder: 9_000, x: 100, y: 100 })
    story.at(1, acquire("h", "holder"), queue("y", "y"), queue("x", "x"))
    assert.deepStrictEqual(story.at(101), ["x: SessionExpired", "y: SessionExpired"])
  })
})

describe("Replicated time", () => {
  it("replicated time never decreases, even if an entry has an older timestamp", () => {
    const story = new Story({ ann: 100 })
    story.at(50)
    assert.deepStrictEqual(story.at(40, acquire("a", "ann", { maxHoldMs: 20 })), [
      "a: granted #1 for 20, hold ends in 20"
    ])
    assert.deepStrictEqual(story.table.time, 50)
  })

  it("nextDeadline is the earliest expiry of any session, wait, hold or lock-delay", () => {
    const story = new Story()
    assert.deepStrictEqual(story.table.nextDeadline(), undefined)
    story.at(0, open("ann", 1_000), open("bob", 2_000))
    assert.deepStrictEqual(story.table.nextDeadline(), 1_001)
    story.at(1, acquire("a", "ann", { maxHoldMs: 600, lockDelayMs: 20 }))
    assert.deepStrictEqual(story.table.nextDeadline(), 602)
    story.at(2, acquire("b", "bob", { waitMs: 300 }))
    assert.deepStrictEqual(story.table.nextDeadline(), 303)
    story.at(303)
    assert.deepStrictEqual(story.table.nextDeadline(), 602)
    story.at(602)
    assert.deepStrictEqual(story.table.nextDeadline(), 623)
    story.at(623)
    assert.deepStrictEqual(story.table.nextDeadline(), 1_001)
    story.at(624, end("ann"), end("bob"))
    assert.deepStrictEqual(story.table.nextDeadline(), undefined)
  })
})

describe("renewalsFirst", () => {
  it("renewalsFirst moves renewals to the front of a batch, and keeps the other commands in order", () => {
    const batch = [acquire("a", "ann"), renew("ann"), release("r", "ann", 1), renew("bob")]
    assert.deepStrictEqual(renewalsFirst(batch), [batch[1]!, batch[3]!, batch[0]!, batch[2]!])
  })

  it.each([
    ["is opened", open("ann", 100)],
    ["is created implicitly", acquireImplicit("a", "ann")]
  ])("renewalsFirst keeps a renewal behind the command in which its session %s", (_, making) => {
    const batch = [making, renew("ann"), renew("bob")]
    assert.deepStrictEqual(renewalsFirst(batch), [renew("bob"), making, renew("ann")])
  })
})
