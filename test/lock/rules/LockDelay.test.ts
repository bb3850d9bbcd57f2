/**
 * The rules for lock-delays after an expired grant, and for `maxHold`.
 */
import { assert, describe, it } from "@effect/vitest"
import { acquire, end, name, open, queue, release, renew } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

describe("The lock-delay of an expired grant", () => {
  const delayed = (options: Parameters<typeof acquire>[2] = {}) => {
    const story = new Story({ ann: 100, bob: 9_000, cy: 9_000 })
    story.at(1, acquire("a", "ann", { lockDelayMs: 50, ...options }))
    return story
  }

  it("a lock-delay blocks waiters until it has fully elapsed", () => {
    const story = delayed()
    story.at(2, queue("b", "bob"))
    assert.deepStrictEqual(story.at(101), [])
    assert.deepStrictEqual(story.at(151), [])
    assert.deepStrictEqual(story.at(152), ["b: granted #2 for 8848"])
  })

  it("a lock-delay is reported with its remaining time, and without a holder", () => {
    const story = delayed()
    assert.deepStrictEqual(story.at(110, acquire("b", "bob")), ["b: free, delay 50"])
    const { holders, lockDelayLeftMs, mode } = story.table.lock(name("l"), 130)
    assert.deepStrictEqual({ holders, lockDelayLeftMs, mode }, { holders: [], lockDelayLeftMs: 30, mode: "exclusive" })
    assert.deepStrictEqual(story.table.lock(name("l"), 999).lockDelayLeftMs, 0)
  })

  it("a lock-delay in shared mode admits readers but not writers", () => {
    const story = delayed({ mode: "shared" })
    assert.deepStrictEqual(story.at(101, acquire("b", "bob", { mode: "shared" }), acquire("c", "cy")), [
      "b: granted #2 for 8899",
      "c: held by bob#2, delay 50"
    ])
  })

  it("a lock-delay occupies a permit of a semaphore", () => {
    const story = delayed({ permits: 2 })
    assert.deepStrictEqual(story.at(101, acquire("b", "bob", { permits: 2 }), acquire("c", "cy", { permits: 2 })), [
      "b: granted #2 for 8899",
      "c: held by bob#2, delay 50"
    ])
    assert.deepStrictEqual(story.at(152, acquire("c2", "cy", { permits: 2 })), ["c2: granted #3 for 8848"])
  })

  it("a lock with several lock-delays reports the one that ends last", () => {
    const story = new Story({ ann: 100, bob: 100, cy: 9_000 })
    story.at(1, acquire("a", "ann", { permits: 2, lockDelayMs: 70 }))
    story.at(2, acquire("b", "bob", { permits: 2, lockDelayMs: 30 }))
    assert.deepStrictEqual(story.at(101, acquire("c", "cy", { permits: 2 })), ["c: free, delay 70"])
    assert.deepStrictEqual(story.at(132, acquire("c", "cy", { permits: 2 })), ["c: granted #3 for 8868"])
    assert.deepStrictEqual(story.look(), "held by cy#3, delay 39")
  })

  it("a lock-delay is reported as 0 once it has elapsed, even if the lock has other holders", () => {
    const story = delayed({ mode: "shared" })
    story.at(101, acquire("b", "bob", { mode: "shared" }))
    story.at(152)
    assert.deepStrictEqual(story.table.lock(name("l"), 120).lockDelayLeftMs, 0)
  })

  it("a lock-delay starts when the expiry is applied, not at the earlier deadline", () => {
    const story = delayed()
    story.at(120)
    assert.deepStrictEqual(story.table.nextDeadline(), 171)
  })

  it.each([
    ["a release", release("r", "ann", 1)],
    ["the end of the session by its client", end("ann")]
  ])("a lock-delay is skipped on %s", (_, command) => {
    const story = delayed()
    story.at(2, command)
    assert.deepStrictEqual(story.look(), "free")
  })

  it("a lock-delay also blocks the previous holder in a new session", () => {
    const story = delayed()
    assert.deepStrictEqual(story.at(101, open("ann", 1_000), acquire("a2", "ann")), [
      "open ann: SessionOpened for 1000",
      "a2: free, delay 50"
    ])
  })

  it("a lock-delay does not count as one of the session's holds", () => {
    const story = delayed({ maxHoldMs: 20 })
    story.at(22)
    assert.deepStrictEqual(story.look(), "free, delay 50")
    assert.deepStrictEqual(story.table.sessions({ limit: 9 }, 22).sessions[0]?.holds, 0)
  })
})

describe("maxHold", () => {
  const held = () => {
    const story = new Story({ ann: 100, bob: 9_000 })
    story.at(10, acquire("a", "ann", { maxHoldMs: 50, lockDelayMs: 5 }), queue("b", "bob"))
    return story
  }

  it("maxHold ends the grant but not the session", () => {
    const story = held()
    assert.deepStrictEqual(story.at(60), [])
    assert.deepStrictEqual(story.look(), "held by ann#1, 1 wait")
    story.at(61)
    assert.deepStrictEqual(story.look(), "free, 1 wait, delay 5")
    assert.deepStrictEqual(story.at(62, release("r", "ann", 1), renew("ann")), [
      "r: NotHolder",
      "renew ann: SessionRenewed for 100"
    ])
  })

  it("maxHold starts at the grant, not when the acquire is queued", () => {
    const story = new Story({ ann: 900, bob: 900 })
    story.at(1, acquire("a", "ann"), queue("b", "bob", { maxHoldMs: 50 }))
    assert.deepStrictEqual(story.at(100, release("r", "ann", 1)), [
      "r: Released",
      "b: granted #2 for 50, hold ends in 50"
    ])
    story.at(150)
    assert.deepStrictEqual(story.look(), "held by bob#2")
    story.at(151)
    assert.deepStrictEqual(story.look(), "free")
  })

  it("maxHold is not extended by renewals", () => {
    const story = held()
    story.at(59, renew("ann"))
    story.at(61)
    assert.deepStrictEqual(story.look(), "free, 1 wait, delay 5")
  })

  it("maxHold starts a lock-delay when it elapses", () => {
    const story = held()
    story.at(61)
    assert.deepStrictEqual(story.at(66), [])
    assert.deepStrictEqual(story.at(67), ["b: granted #2 for 8933"])
  })

  it.each([
    ["the hold ends first", 50, "a: granted #1 for 50, hold ends in 50"],
    ["the session ends first", 500, "a: granted #1 for 90, hold ends in 500"]
  ])("expiresInMs is bounded by both maxHold and the TTL: %s", (_, maxHoldMs, line) => {
    const story = new Story({ ann: 100 })
    assert.deepStrictEqual(story.at(10, acquire("a", "ann", { maxHoldMs })), [line])
  })

  it("maxHold does not keep a grant beyond its session", () => {
    const story = new Story({ ann: 100 })
    story.at(10, acquire("a", "ann", { maxHoldMs: 500 }))
    story.at(100)
    assert.deepStrictEqual(story.look(), "held by ann#1")
    story.at(101)
    assert.deepStrictEqual(story.look(), "free")
  })
})
