/**
 * Mutual exclusion: a lock has one exclusive holder, only shared holders, or at most `permits` holders.
 */
import { assert, describe, it } from "@effect/vitest"
import { acquire, acquireImplicit, end, name, queue, release } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

const sessions = { ann: 9_000, bob: 9_000, cy: 9_000, dee: 9_000 }

describe("The permit limit", () => {
  it("a plain lock admits only one holder", () => {
    const story = new Story(sessions)
    assert.deepStrictEqual(story.at(1, acquire("a", "ann"), acquire("b", "bob")), [
      "a: granted #1 for 8999",
      "b: held by ann#1"
    ])
  })

  it("a semaphore admits as many holders as it has permits, each with its own token", () => {
    const story = new Story(sessions)
    assert.deepStrictEqual(story.at(1, ...["ann", "bob", "cy"].map((who) => acquire(who, who, { permits: 2 }))), [
      "ann: granted #1 for 8999",
      "bob: granted #2 for 8999",
      "cy: held by ann#1 bob#2"
    ])
    assert.deepStrictEqual(story.at(2, release("r", "ann", 1), acquire("c", "cy", { permits: 2 })), [
      "r: Released",
      "c: granted #3 for 8998"
    ])
  })

  it("two owners in one session each take a permit", () => {
    const story = new Story(sessions)
    const take = (owner: string) => acquire(owner, "ann", { owner, permits: 2 })
    assert.deepStrictEqual(story.at(1, take("x"), take("y"), take("z")), [
      "x: granted #1 for 8999",
      "y: granted #2 for 8999",
      "z: held by ann#1 ann#2"
    ])
  })

  it("lowering the permit limit fails both waiters of an implicit session that ends with the first", () => {
    const story = new Story({ bob: 9_000 })
    const crowd = { permits: 4, take: 3 }
    story.at(1, acquire("a", "bob", crowd), acquireImplicit("b", "m", { ...crowd, waitMs: 900 }))
    story.at(2, queue("c", "m", { ...crowd, owner: "other" }))
    assert.deepStrictEqual(story.at(3, acquire("d", "bob", { owner: "other", permits: 2, resize: true })), [
      "b: conflict with exclusive 2",
      "c: SessionExpired",
      "d: held by bob#1"
    ])
  })

  it("a semaphore grants as many waiters as permits are released", () => {
    const story = new Story(sessions)
    const take = (owner: string) => queue(owner, "ann", { owner, permits: 3 })
    story.at(1, ...["1", "2", "3"].map((owner) => acquire(owner, "bob", { owner, permits: 3 })))
    story.at(2, take("a"), take("b"), take("c"), take("d"))
    assert.deepStrictEqual(story.at(3, release("r", "bob", 2)), ["r: Released", "a: granted #4 for 8997"])
    assert.deepStrictEqual(story.at(4, end("bob")), [
      "end bob: SessionEnded",
      "b: granted #5 for 8996",
      "c: granted #6 for 8996"
    ])
  })

  it("the first acquire of an idle lock sets its permit limit until the lock is idle again", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { permits: 2 }), acquire("b", "bob", { permits: 2 }), release("r", "ann", 1))
    assert.deepStrictEqual(story.table.lock(name("l"), 1).permits, 2)
    assert.deepStrictEqual(story.at(2, acquire("c", "cy", { permits: 3 })), ["c: conflict with exclusive 2"])
    assert.deepStrictEqual(story.at(3, release("r2", "bob", 2), acquire("c", "cy", { permits: 3 })), [
      "r2: Released",
      "c: granted #3 for 8997"
    ])
    assert.deepStrictEqual(story.table.lock(name("l"), 3).permits, 3)
  })

  it("the permit limit is kept while only a lock-delay remains", () => {
    const story = new Story({ ann: 100, bob: 9_000 })
    story.at(1, acquire("a", "ann", { permits: 2, lockDelayMs: 50 }))
    assert.deepStrictEqual(story.at(101, acquire("b", "bob")), ["b: conflict with exclusive 2"])
    assert.deepStrictEqual(story.at(152, acquire("b", "bob")), ["b: granted #2 for 8848"])
  })
})

describe("An acquire with a different permit limit", () => {
  it.each(
    [
      ["a higher limit", { permits: 2 }, { permits: 3 }, "exclusive 2"],
      ["a lower limit", { permits: 2 }, {}, "exclusive 2"],
      ["a semaphore acquire of a plain lock", {}, { permits: 2 }, "exclusive 1"],
      ["a shared acquire of a semaphore", { permits: 2 }, { mode: "shared" }, "exclusive 2"],
      ["a semaphore acquire of a shared lock", { mode: "shared" }, { permits: 2 }, "shared 1"]
    ] as const
  )("an acquire with a different permit limit gets ModeConflict: %s", (_, first, second, conflict) => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", first))
    assert.deepStrictEqual(story.at(2, queue("b", "bob", second)), [`b: conflict with ${conflict}`])
    assert.deepStrictEqual(story.look(), "held by ann#1")
  })

  it("a waiter's retry with a different permit limit gets ModeConflict, and the waiter stays queued", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann"), queue("b", "bob"))
    assert.deepStrictEqual(story.at(2, queue("b2", "bob", { permits: 2 })), ["b2: conflict with exclusive 1"])
    assert.deepStrictEqual(story.at(3, release("r", "ann", 1)), ["r: Released", "b: granted #2 for 8997"])
  })

  it("shared mode ignores `permits`, so a later exclusive acquire does not conflict", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { mode: "shared", permits: 7 }))
    assert.deepStrictEqual(story.at(2, queue("b", "bob"), release("r", "ann", 1)), [
      "r: Released",
      "b: granted #2 for 8998"
    ])
  })
})

describe("An acquire in a different mode", () => {
  it("a holder that acquires the same lock in another mode gets ModeConflict", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { mode: "shared" }))
    assert.deepStrictEqual(story.at(2, queue("b", "ann")), ["b: conflict with shared 1"])
    assert.deepStrictEqual(story.look(), "held by ann#1")
  })

  it("a waiter that retries in another mode gets ModeConflict with its original mode", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann"), queue("b", "bob", { mode: "shared" }))
    assert.deepStrictEqual(story.at(2, queue("c", "bob")), ["c: conflict with shared 1"])
    assert.deepStrictEqual(story.at(3, release("r", "ann", 1)), ["r: Released", "b: granted #2 for 8997"])
  })

  it("an acquire in another mode is queued if it comes from another owner or session", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { mode: "shared" }))
    assert.deepStrictEqual(story.at(2, queue("b", "ann", { owner: "o" }), queue("c", "bob")), [])
    assert.deepStrictEqual(story.look(), "held by ann#1, 2 wait")
  })
})

describe("Lock modes", () => {
  it("shared holders hold the lock concurrently", () => {
    const story = new Story(sessions)
    const read = (who: string) => acquire(who, who, { mode: "shared" })
    story.at(1, read("ann"), read("bob"), read("cy"))
    assert.deepStrictEqual(story.look(), "held by ann#1 bob#2 cy#3")
  })

  it("shared and exclusive grants exclude each other", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { mode: "shared" }), acquire("b", "bob", { lock: "m" }))
    assert.deepStrictEqual(story.at(2, acquire("c", "cy"), acquire("d", "cy", { lock: "m", mode: "shared" })), [
      "c: held by ann#1",
      "d: held by bob#2"
    ])
  })

  it("a writer waits for the last reader", () => {
    const story = new Story(sessions)
    const read = (who: string) => acquire(who, who, { mode: "shared" })
    story.at(1, read("ann"), read("bob"), queue("c", "cy"))
    assert.deepStrictEqual(story.at(2, release("r", "ann", 1)), ["r: Released"])
    assert.deepStrictEqual(story.at(3, release("r", "bob", 2)), ["r: Released", "c: granted #3 for 8997"])
  })
})
