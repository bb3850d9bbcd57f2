/**
 * `Abandon`: withdrawing the attempt of a client that disconnected.
 */
import { assert, describe, it } from "@effect/vitest"
import { abandon, acquire, end, name, queue, release } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

describe("Abandoning an attempt after a disconnect", () => {
  it("Abandon removes a disconnected client's waiter from the queue", () => {
    const story = new Story({ ann: 9_000, bob: 9_000 })
    const attempt = queue("b", "bob")
    story.at(1, acquire("a", "ann"), attempt)
    assert.deepStrictEqual(story.at(2, abandon("x", attempt)), ["b: withdrawn", "x: withdrawn"])
    assert.deepStrictEqual(story.look(), "held by ann#1")
  })

  it("Abandon passes a disconnected client's lock to the next waiter without a lock-delay", () => {
    const story = new Story({ ann: 9_000, bob: 9_000 })
    const attempt = acquire("a", "ann", { lockDelayMs: 500 })
    story.at(1, attempt, queue("b", "bob"))
    assert.deepStrictEqual(story.at(2, abandon("x", attempt)), ["x: withdrawn", "b: granted #2 for 8998"])
  })

  it.each([
    ["waits", [acquire("b", "bob")], "held by bob#1, 1 wait"],
    ["holds", [], "held by ann#1"]
  ])("Abandon does not affect a retry from another connection that %s", (_, before, look) => {
    const story = new Story({ ann: 9_000, bob: 9_000 })
    const attempt = queue("a", "ann")
    story.at(1, ...before, attempt, queue("a2", "ann"))
    assert.deepStrictEqual(story.at(2, abandon("x", attempt)), ["x: not withdrawn"])
    assert.deepStrictEqual(story.look(), look)
  })

  it("Abandon has no effect if the grant or session has already ended", () => {
    const story = new Story({ ann: 9_000 })
    const attempt = acquire("a", "ann")
    story.at(1, attempt, release("r", "ann", 1))
    assert.deepStrictEqual(story.at(2, abandon("x", attempt)), ["x: not withdrawn"])
    assert.deepStrictEqual(story.at(3, end("ann"), abandon("y", attempt)), [
      "end ann: SessionEnded",
      "y: not withdrawn"
    ])
  })

  it("Abandon does not affect another lock or owner", () => {
    const story = new Story({ ann: 9_000 })
    const attempt = acquire("a", "ann")
    story.at(1, attempt)
    const mismatched = abandon("x", attempt)
    assert.deepStrictEqual(story.at(2, { ...mismatched, lock: name("other") }, { ...mismatched, owner: "o" }), [
      "x: not withdrawn",
      "x: not withdrawn"
    ])
    assert.deepStrictEqual(story.look(), "held by ann#1")
  })

  it("Abandon stores no outcome, so a retry with the same sequence number runs as a new request", () => {
    const story = new Story({ ann: 9_000, bob: 9_000 })
    const waiting = queue("b", "bob", { seq: 1 })
    const holding = acquire("a", "ann", { seq: 1 })
    story.at(1, holding, waiting)
    story.at(2, abandon("x", waiting), abandon("y", holding))
    assert.deepStrictEqual(story.at(3, acquire("b2", "bob", { seq: 1 })), ["b2: granted #2 for 8997"])
    assert.deepStrictEqual(story.at(4, acquire("a2", "ann", { seq: 1 })), ["a2: held by bob#2"])
  })

  it("Abandon stores no outcome for earlier attempts that the abandoned attempt superseded", () => {
    const story = new Story({ ann: 9_000, bob: 9_000 })
    const latest = queue("b2", "bob", { seq: 2 })
    story.at(1, acquire("a", "ann"), queue("b", "bob", { seq: 1 }), latest)
    story.at(2, abandon("x", latest), release("r", "ann", 1))
    assert.include(story.table.digest(), `"outcomes":[]`)
    assert.deepStrictEqual(story.at(3, acquire("b3", "bob", { seq: 1 })), ["b3: granted #2 for 8997"])
  })

  it("a waiter whose node failed keeps its queue position when it retries through another node", () => {
    const story = new Story({ ann: 9_000, bob: 9_000, cy: 9_000 })
    story.at(1, acquire("a", "ann"), queue("dead/1", "bob"), queue("c", "cy"))
    assert.deepStrictEqual(story.at(2, queue("alive/1", "bob")), ["dead/1: Superseded"])
    assert.deepStrictEqual(story.at(3, release("r", "ann", 1)), ["r: Released", "alive/1: granted #2 for 8997"])
  })
})

describe("Several attempts that received the same grant", () => {
  const withAttempts = (count: number, seq: (nth: number) => number = () => 1) => {
    const story = new Story({ ann: 9_000, bob: 9_000 })
    const attempts = Array.from({ length: count }, (_, i) => acquire(`a${i}`, "ann", { seq: seq(i) }))
    story.at(1, ...attempts)
    return { story, attempts }
  }

  it.each([0, 1])(
    "abandoning attempt %i keeps the grant for the other attempt",
    (nth) => {
      const { attempts, story } = withAttempts(2)
      assert.deepStrictEqual(story.at(2, abandon("x", attempts[nth]!)), ["x: not withdrawn"])
      assert.deepStrictEqual(story.look(), "held by ann#1")
      assert.deepStrictEqual(story.at(3, acquire("c", "ann", { seq: 1 })), ["c: granted #1 for 8997"])
    }
  )

  it("a delayed attempt from an old connection cannot free the newer attempt's grant", () => {
    const story = new Story({ ann: 9_000, bob: 9_000 })
    const [old, newer] = [queue("old", "ann"), queue("newer", "ann")]
    story.at(1, acquire("b", "bob"), old, newer, release("r", "bob", 1))
    assert.deepStrictEqual(story.at(2, old, abandon("x", old)), ["old: granted #2 for 8998", "x: not withdrawn"])
    assert.deepStrictEqual(story.look(), "held by ann#2")
  })

  it.each([[0, 1], [1, 0]])(
    "abandoning all of them in the order %i, %i frees the lock and stores no outcome",
    (one, other) => {
      const { attempts, story } = withAttempts(2, (nth) => nth + 1)
      story.at(2, abandon("x", attempts[one]!))
      assert.deepStrictEqual(story.at(3, abandon("y", attempts[other]!)), ["y: withdrawn"])
      assert.include(story.table.digest(), `"outcomes":[]`)
      assert.deepStrictEqual(story.at(4, acquire("c", "ann", { seq: 1 })), ["c: granted #2 for 8996"])
    }
  )

  it("a duplicate Abandon does not release a grant that another attempt also received", () => {
    const { attempts, story } = withAttempts(2)
    const abandoned = abandon("x", attempts[0]!)
    assert.deepStrictEqual(story.at(2, abandoned, abandoned), ["x: not withdrawn", "x: not withdrawn"])
    assert.deepStrictEqual(story.look(), "held by ann#1")
  })

  it("one Abandon withdraws an acquire attempt that was delivered more than once", () => {
    const { attempts, story } = withAttempts(2)
    story.at(2, attempts[0]!, attempts[0]!, abandon("x", attempts[1]!))
    assert.deepStrictEqual(story.at(3, abandon("y", attempts[0]!)), ["y: withdrawn"])
  })

  it("a grant that too many attempts received is kept even if all of them are abandoned", () => {
    const { attempts, story } = withAttempts(12)
    story.at(2, ...attempts.map((attempt) => abandon("x", attempt)))
    assert.deepStrictEqual(story.look(), "held by ann#1")
    assert.deepStrictEqual(story.at(3, release("r", "ann", 1)), ["r: Released"])
  })
})
