/**
 * Fairness: the queue is FIFO, and no acquire overtakes it.
 */
import { assert, describe, it } from "@effect/vitest"
import { abandon, acquire, end, queue, release, tick } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

const sessions = { ann: 9_000, bob: 9_000, cy: 9_000, dee: 9_000, eve: 9_000 }
const shared = { mode: "shared" } as const

describe("FIFO order", () => {
  it("each release grants the next waiter in log order", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann"), queue("b", "bob"), queue("c", "cy"))
    assert.deepStrictEqual(story.at(2, release("r", "ann", 1)), ["r: Released", "b: granted #2 for 8998"])
    assert.deepStrictEqual(story.at(3, release("r", "bob", 2)), ["r: Released", "c: granted #3 for 8997"])
    assert.deepStrictEqual(story.at(4, release("r", "cy", 3)), ["r: Released"])
  })

  it("consecutive readers at the head are granted together, up to the next writer", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann"), queue("b", "bob", shared), queue("c", "cy", shared))
    story.at(2, queue("d", "dee"), queue("e", "eve", shared))
    assert.deepStrictEqual(story.at(3, release("r", "ann", 1)), [
      "r: Released",
      "b: granted #2 for 8997",
      "c: granted #3 for 8997"
    ])
    assert.deepStrictEqual(story.at(4, end("bob"), end("cy")), [
      "end bob: SessionEnded",
      "end cy: SessionEnded",
      "d: granted #4 for 8996"
    ])
    assert.deepStrictEqual(story.at(5, end("dee")), ["end dee: SessionEnded", "e: granted #5 for 8995"])
  })

  it("after a release, the waiter is granted before an acquire later in the same entry", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann"), queue("b", "bob"))
    assert.deepStrictEqual(story.at(2, release("r", "ann", 1), acquire("c", "cy")), [
      "r: Released",
      "b: granted #2 for 8998",
      "c: held by bob#2"
    ])
  })
})

describe("No overtaking", () => {
  it("a non-blocking acquire behind waiters gets LockHeld", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", shared), queue("b", "bob"))
    assert.deepStrictEqual(story.at(2, acquire("c", "cy", shared)), ["c: held by ann#1, 1 wait"])
  })

  it("a stream of readers does not starve a writer", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", shared), queue("b", "bob"), queue("c", "cy", shared))
    assert.deepStrictEqual(story.at(2, release("r", "ann", 1)), ["r: Released", "b: granted #2 for 8998"])
    assert.deepStrictEqual(story.at(3, release("r", "bob", 2)), ["r: Released", "c: granted #3 for 8997"])
  })

  it("a released permit goes to the head of the queue, not to a new acquire", () => {
    const story = new Story(sessions)
    story.at(
      1,
      acquire("a", "ann", { permits: 2 }),
      acquire("b", "bob", { permits: 2 }),
      queue("c", "cy", { permits: 2 })
    )
    assert.deepStrictEqual(
      story.at(2, queue("d", "dee", { permits: 2 }), release("r", "ann", 1), acquire("e", "eve", { permits: 2 })),
      [
        "r: Released",
        "c: granted #3 for 8998",
        "e: held by bob#2 cy#3, 1 wait"
      ]
    )
  })
})

describe("A waiter that leaves the queue", () => {
  const writer = queue("b", "bob", { waitMs: 50 })

  it.each([
    ["by its deadline", 52, tick, ["b: WaitTimedOut"]],
    ["by waitMs 0", 10, acquire("b2", "bob"), ["b: Superseded", "b2: held by ann#1 cy#2 dee#3"]],
    ["by the end of its session", 10, end("bob"), ["b: SessionExpired", "end bob: SessionEnded"]],
    ["by disconnecting", 10, abandon("x", writer), ["b: withdrawn", "x: withdrawn"]]
  ])("a waiter that leaves the queue %s unblocks the waiters behind it", (_, time, leaves, lines) => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", shared), writer, queue("c", "cy", shared), queue("d", "dee", shared))
    const granted = [`c: granted #2 for ${9_000 - time}`, `d: granted #3 for ${9_000 - time}`]
    assert.sameMembers([...story.at(time, leaves)], [...lines, ...granted])
    assert.deepStrictEqual(story.look(), "held by ann#1 cy#2 dee#3")
  })

  it("a waiter that leaves from the middle of the queue unblocks no other waiter", () => {
    const story = new Story(sessions)
    story.at(
      1,
      acquire("a", "ann", shared),
      queue("b", "bob"),
      acquire("c", "cy", { waitMs: 10 }),
      queue("d", "dee", shared)
    )
    assert.deepStrictEqual(story.at(11), [])
    assert.deepStrictEqual(story.at(12), ["c: WaitTimedOut"])
    assert.deepStrictEqual(story.look(), "held by ann#1, 2 wait")
  })
})

describe("Simultaneous expiry of a holder and a waiter", () => {
  it("a waiter is not granted if its wait expires in the same entry that frees the lock", () => {
    const story = new Story({ ann: 100, bob: 9_000, cy: 9_000 })
    story.at(1, acquire("a", "ann"), acquire("b", "bob", { waitMs: 110 }), queue("c", "cy"))
    assert.deepStrictEqual(story.at(200), ["b: WaitTimedOut", "c: granted #2 for 8800"])
  })

  it("a waiter is not granted if its session expires in the same entry that frees the lock", () => {
    const story = new Story({ ann: 100, bob: 150, cy: 9_000 })
    story.at(1, acquire("a", "ann"), queue("b", "bob"), queue("c", "cy"))
    assert.deepStrictEqual(story.at(200), ["b: SessionExpired", "c: granted #2 for 8800"])
  })
})

describe("The fencing token", () => {
  it("the fencing token increases by one per grant across all locks, and never decreases", () => {
    const story = new Story(sessions)
    assert.deepStrictEqual(story.at(1, acquire("a", "ann", { lock: "m" }), acquire("b", "bob", { lock: "k" })), [
      "a: granted #1 for 8999",
      "b: granted #2 for 8999"
    ])
    story.at(2, queue("c", "cy", { lock: "m" }), queue("d", "dee", { lock: "k" }))
    assert.deepStrictEqual(story.at(3, release("r", "bob", 2, { lock: "k" }), release("r", "ann", 1, { lock: "m" })), [
      "r: Released",
      "d: granted #3 for 8997",
      "r: Released",
      "c: granted #4 for 8997"
    ])
    story.at(4, end("ann"), end("bob"), end("cy"), end("dee"))
    assert.deepStrictEqual(story.at(5, acquire("e", "eve", { lock: "m" })), ["e: granted #5 for 8995"])
  })
})
