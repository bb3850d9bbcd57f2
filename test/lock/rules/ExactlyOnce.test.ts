/**
 * Request deduplication with `seq` and `seqDone`.
 */
import { assert, describe, it } from "@effect/vitest"
import { outcomesMax, releasesMax } from "../../../src/lock/SessionDedup.ts"
import { abandon, acquire, end, open, queue, release } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

const sessions = { ann: 900_000, bob: 900_000 }

describe("A request with a repeated sequence number (seq)", () => {
  it("a duplicate acquire gets the same grant while the lock is held", () => {
    const story = new Story(sessions)
    assert.deepStrictEqual(story.at(1, acquire("a", "ann", { seq: 1 })), ["a: granted #1 for 899999"])
    assert.deepStrictEqual(story.at(2, acquire("a2", "ann", { seq: 1 })), ["a2: granted #1 for 899998"])
  })

  it("a duplicate acquire after the release gets the original token with 0 ms left, and no new grant", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { seq: 1 }), release("r", "ann", 1, { seq: 2 }))
    assert.deepStrictEqual(story.at(3, acquire("a2", "ann", { seq: 1 })), ["a2: granted #1 for 0"])
    assert.deepStrictEqual(story.look(), "free")
  })

  it("a duplicate acquire of a released grant does not affect the same owner's later grant", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { seq: 1 }), release("r", "ann", 1, { seq: 2 }))
    const latest = acquire("b", "ann", { seq: 3 })
    story.at(2, latest)
    assert.deepStrictEqual(story.at(3, acquire("a2", "ann", { seq: 1 })), ["a2: granted #1 for 0"])
    assert.deepStrictEqual(story.at(4, abandon("x", latest)), ["x: withdrawn"])
  })

  it("a duplicate acquire gets the original token with 0 ms left after maxHold has elapsed", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { seq: 1, maxHoldMs: 10 }))
    assert.deepStrictEqual(story.at(12, acquire("a2", "ann", { seq: 1, maxHoldMs: 10 })), ["a2: granted #1 for 0"])
  })

  it("a duplicate acquire gets LockHeld again, although the lock is now free", () => {
    const story = new Story(sessions)
    assert.deepStrictEqual(story.at(1, acquire("b", "bob"), acquire("a", "ann", { seq: 1 })), [
      "b: granted #1 for 899999",
      "a: held by bob#1"
    ])
    story.at(2, release("r", "bob", 1))
    assert.deepStrictEqual(story.at(3, acquire("a2", "ann", { seq: 1 })), ["a2: free"])
    assert.deepStrictEqual(story.look(), "free")
  })

  it("a duplicate acquire gets WaitTimedOut again, although the lock is now free", () => {
    const story = new Story(sessions)
    story.at(1, acquire("b", "bob"), acquire("a", "ann", { seq: 1, waitMs: 10 }))
    assert.deepStrictEqual(story.at(12, release("r", "bob", 1)), ["a: WaitTimedOut", "r: Released"])
    assert.deepStrictEqual(story.at(13, queue("a2", "ann", { seq: 1 })), ["a2: WaitTimedOut"])
  })

  it("a duplicate acquire gets ModeConflict again, although the lock is now free", () => {
    const story = new Story(sessions)
    story.at(1, acquire("b", "bob", { permits: 3 }))
    assert.deepStrictEqual(story.at(2, acquire("a", "ann", { seq: 1 })), ["a: conflict with exclusive 3"])
    story.at(3, release("r", "bob", 1))
    assert.deepStrictEqual(story.at(4, acquire("a2", "ann", { seq: 1 })), ["a2: conflict with exclusive 3"])
  })

  it("a duplicate release gets Released again, without affecting the next holder", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann"))
    assert.deepStrictEqual(story.at(2, release("r", "ann", 1, { seq: 1 })), ["r: Released"])
    assert.deepStrictEqual(story.at(3, acquire("b", "bob"), release("r2", "ann", 1, { seq: 1 })), [
      "b: granted #2 for 899997",
      "r2: Released"
    ])
    assert.deepStrictEqual(story.look(), "held by bob#2")
  })

  it("a duplicate of a failed release gets NotHolder again, although its token is now valid", () => {
    const story = new Story(sessions)
    assert.deepStrictEqual(story.at(1, release("r", "ann", 1, { seq: 1 })), ["r: NotHolder"])
    assert.deepStrictEqual(story.at(2, acquire("a", "ann"), release("r2", "ann", 1, { seq: 1 })), [
      "a: granted #1 for 899998",
      "r2: NotHolder"
    ])
    assert.deepStrictEqual(story.look(), "held by ann#1")
  })

  it("a duplicate of a waiting acquire supersedes the original as a retry", () => {
    const story = new Story(sessions)
    story.at(1, acquire("b", "bob"), queue("a", "ann", { seq: 1 }))
    assert.deepStrictEqual(story.at(2, queue("a2", "ann", { seq: 1 })), ["a: Superseded"])
    assert.deepStrictEqual(story.at(3, release("r", "bob", 1)), ["r: Released", "a2: granted #2 for 899997"])
  })

  it("every sequence number that a waiter used for its retries returns the original grant", () => {
    const story = new Story(sessions)
    story.at(1, acquire("b", "bob"), queue("a", "ann", { seq: 1 }))
    story.at(2, queue("a2", "ann", { seq: 2 }), queue("a3", "ann"), release("r", "bob", 1))
    story.at(3, release("r2", "ann", 2, { seq: 3 }))
    assert.deepStrictEqual(story.at(4, acquire("c", "ann", { seq: 1 }), acquire("c2", "ann", { seq: 2 })), [
      "c: granted #2 for 0",
      "c2: granted #2 for 0"
    ])
  })

  it("a duplicate of a holder's retry gets the original grant after the release", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { seq: 1 }), acquire("a2", "ann", { seq: 2 }), release("r", "ann", 1))
    assert.deepStrictEqual(story.at(2, acquire("c", "ann", { seq: 2 })), ["c: granted #1 for 0"])
  })

  it("a waiter stays queued when a duplicate with another mode gets ModeConflict", () => {
    const story = new Story(sessions)
    story.at(1, acquire("b", "bob"), queue("a", "ann", { seq: 1 }))
    assert.deepStrictEqual(story.at(2, acquire("a2", "ann", { seq: 1, mode: "shared" })), [
      "a2: conflict with exclusive 1"
    ])
    assert.deepStrictEqual(story.at(3, queue("a3", "ann", { seq: 1 })), ["a: Superseded"])
    assert.deepStrictEqual(story.at(4, release("r", "bob", 1)), ["r: Released", "a3: granted #2 for 899996"])
    assert.deepStrictEqual(story.at(5, acquire("a4", "ann", { seq: 1 })), ["a4: granted #2 for 899995"])
  })

  it("a waiter stores each of its sequence numbers once, until seqDone covers that number", () => {
    const story = new Story(sessions)
    story.at(1, acquire("b", "bob"), ...[1, 2, 1, 2, 3, 2].map((seq, i) => queue(`a${i}`, "ann", { seq })))
    assert.include(story.table.digest(), `"seq":2,"olderSeqs":[1,3]`)
    story.at(2, queue("c", "ann", { seq: 4, seqDone: 1 }))
    assert.include(story.table.digest(), `"seq":4,"olderSeqs":[3,2]`)
  })
})

describe("A sequence number (seq) that is reused for a different request", () => {
  it.each([
    ["an acquire of another lock", acquire("x", "ann", { lock: "other", seq: 1 })],
    ["an acquire by another owner", acquire("x", "ann", { owner: "o", seq: 1 })],
    ["a release", release("x", "ann", 1, { seq: 1 })]
  ])("%s that reuses an acquire's seq gets RequestStale", (_, command) => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { seq: 1 }))
    assert.deepStrictEqual(story.at(2, command), ["x: RequestStale"])
    assert.deepStrictEqual(story.look(), "held by ann#1")
    assert.deepStrictEqual(story.look("other"), "free")
  })

  it.each([
    ["an acquire of another lock", acquire("x", "ann", { lock: "other", seq: 1 })],
    ["a release", release("x", "ann", 1, { seq: 1 })]
  ])("%s that reuses a waiting acquire's seq gets RequestStale", (_, command) => {
    const story = new Story(sessions)
    story.at(1, acquire("b", "bob"), queue("a", "ann", { seq: 1 }))
    assert.deepStrictEqual(story.at(2, command), ["x: RequestStale"])
    assert.deepStrictEqual(story.look(), "held by bob#1, 1 wait")
  })

  it.each([
    ["an acquire", acquire("x", "ann", { seq: 1 })],
    ["a release of another token", release("x", "ann", 2, { seq: 1 })],
    ["a release of another lock", release("x", "ann", 1, { seq: 1, lock: "other" })]
  ])("%s that reuses a release's seq gets RequestStale", (_, command) => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann"), release("r", "ann", 1, { seq: 1 }), acquire("a2", "ann"))
    assert.deepStrictEqual(story.at(2, command), ["x: RequestStale"])
    assert.deepStrictEqual(story.look(), "held by ann#2")
  })
})

describe("seqDone", () => {
  it.each([1, 2])("an acquire with seq %i gets RequestStale once seqDone is 2", (seq) => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { seq: 3, seqDone: 2 }))
    assert.deepStrictEqual(story.at(2, acquire("b", "ann", { lock: "other", seq })), ["b: RequestStale"])
    assert.deepStrictEqual(story.look("other"), "free")
  })

  it("a retry at or below seqDone gets RequestStale, and its waiter stays queued", () => {
    const story = new Story(sessions)
    story.at(1, acquire("b", "bob"), queue("a", "ann", { seq: 1 }), release("z", "ann", 9, { seqDone: 1 }))
    assert.deepStrictEqual(story.at(2, acquire("a2", "ann", { seq: 1 })), ["a2: RequestStale"])
    assert.deepStrictEqual(story.look(), "held by bob#1, 1 wait")
    assert.deepStrictEqual(story.at(3, release("r", "bob", 1)), ["r: Released", "a: granted #2 for 899997"])
  })

  it("a release at or below seqDone gets RequestStale, and the lock stays held", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { seq: 2, seqDone: 1 }))
    assert.deepStrictEqual(story.at(2, release("r", "ann", 1, { seq: 1 })), ["r: RequestStale"])
    assert.deepStrictEqual(story.look(), "held by ann#1")
  })

  it("a request whose seqDone covers its own seq gets RequestStale, and that seqDone is ignored", () => {
    const story = new Story(sessions)
    assert.deepStrictEqual(story.at(1, acquire("a", "ann", { seq: 3, seqDone: 5 })), ["a: RequestStale"])
    assert.deepStrictEqual(story.at(2, acquire("b", "ann", { seq: 4 })), ["b: granted #1 for 899998"])
  })

  it("a session keeps the highest seqDone that it has received, not the latest", () => {
    const story = new Story(sessions)
    story.at(1, release("z", "ann", 9, { seqDone: 5 }), release("z2", "ann", 9, { seqDone: 2 }))
    assert.deepStrictEqual(story.at(2, acquire("a", "ann", { seq: 4 })), ["a: RequestStale"])
  })

  it("a waiter whose seq is covered by seqDone is still granted, but no outcome is stored", () => {
    const story = new Story(sessions)
    story.at(1, acquire("b", "bob"), queue("a", "ann", { seq: 1 }))
    story.at(2, queue("a2", "ann", { seq: 2 }), release("z", "ann", 9, { seqDone: 2 }), release("r", "bob", 1))
    assert.deepStrictEqual(story.look(), "held by ann#2")
    assert.include(story.table.digest(), `"seqDone":2,"outcomes":[]`)
  })

  it("seqDone is forgotten when the session ends", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann", { seq: 3, seqDone: 2 }), end("ann"), open("ann", 1_000))
    assert.deepStrictEqual(story.at(2, acquire("b", "ann", { seq: 1 })), ["b: granted #2 for 999"])
  })
})

describe("The limit of 4,096 outcomes per session", () => {
  const full = () => {
    const story = new Story(sessions)
    story.at(1, acquire("b", "bob", { lock: "held" }))
    story.at(
      2,
      ...Array.from({ length: outcomesMax - 1 }, (_, seq) => acquire(`a${seq}`, "ann", { lock: "held", seq }))
    )
    return story
  }

  it("a session stores 4,096 outcomes, and the next request gets TooManyOutcomes", () => {
    const story = full()
    assert.deepStrictEqual(story.at(3, acquire("last", "ann", { seq: 4_095 })), ["last: granted #2 for 899997"])
    assert.deepStrictEqual(story.at(4, acquire("x", "ann", { lock: "other", seq: 4_096 })), ["x: TooManyOutcomes"])
    assert.deepStrictEqual(story.at(5, release("x", "ann", 2, { seq: 4_096 })), ["x: TooManyOutcomes"])
    assert.deepStrictEqual(story.look(), "held by ann#2")
    assert.deepStrictEqual(story.look("other"), "free")
  })

  it("waiting acquires count toward a session's limit of stored outcomes", () => {
    const story = full()
    assert.deepStrictEqual(
      story.at(3, queue("w", "ann", { lock: "held", seq: 4_095 }), acquire("x", "ann", { seq: 4_096 })),
      [
        "x: TooManyOutcomes"
      ]
    )
  })

  it("a session at its outcome limit still replies to duplicates from stored outcomes", () => {
    const story = full()
    story.at(3, acquire("last", "ann", { seq: 4_095 }))
    assert.deepStrictEqual(story.at(4, acquire("y", "ann", { lock: "held", seq: 7 })), ["y: held by bob#1"])
  })

  it.each([0, 4_094])("a seqDone of %i frees outcome capacity for the request that carries it", (seqDone) => {
    const story = full()
    story.at(3, acquire("last", "ann", { seq: 4_095 }))
    assert.deepStrictEqual(story.at(4, acquire("x", "ann", { lock: "other", seq: 4_096, seqDone })), [
      "x: granted #3 for 899996"
    ])
    assert.deepStrictEqual(
      story.at(5, acquire("y", "ann", { lock: "held", seq: seqDone }), acquire("z", "ann", { seq: 4_095 })),
      [
        "y: RequestStale",
        "z: granted #2 for 899995"
      ]
    )
  })

  it("the outcome limit does not apply to requests without a sequence number", () => {
    const story = full()
    story.at(3, acquire("last", "ann", { seq: 4_095 }))
    assert.deepStrictEqual(story.at(4, acquire("x", "ann", { lock: "other" })), ["x: granted #3 for 899996"])
  })
})

describe("Requests without a sequence number", () => {
  it("a duplicate acquire without a sequence number gets a new grant after the release", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann"), release("r", "ann", 1))
    assert.deepStrictEqual(story.at(2, acquire("a", "ann")), ["a: granted #2 for 899998"])
  })

  it("a duplicate release without a sequence number succeeds if it is among the session's last 128", () => {
    const story = new Story(sessions)
    const cycle = (i: number) => [acquire(`a${i}`, "ann"), release(`r${i}`, "ann", i)]
    story.at(1, ...Array.from({ length: releasesMax }, (_, i) => cycle(i + 1)).flat())
    assert.deepStrictEqual(story.at(2, release("again", "ann", 1)), ["again: was over"])
    story.at(3, ...cycle(releasesMax + 1))
    assert.deepStrictEqual(story.at(4, release("x", "ann", 1), release("y", "ann", 2)), ["x: NotHolder", "y: was over"])
  })

  it.each([
    ["another lock", release("x", "ann", 1, { lock: "other" })],
    ["another owner", release("x", "ann", 1, { owner: "o" })],
    ["another token", release("x", "ann", 2)],
    ["another session", release("x", "bob", 1)]
  ])("a stored release does not match a release with %s", (_, command) => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann"), release("r", "ann", 1))
    assert.deepStrictEqual(story.at(2, release("r2", "ann", 1, { owner: "" })), ["r2: was over"])
    assert.deepStrictEqual(story.at(3, command), ["x: NotHolder"])
  })
})
