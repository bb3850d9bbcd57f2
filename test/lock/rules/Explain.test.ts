/**
 * `explain`: the queue of a lock, with estimates and upper bounds of the wait.
 */
import { assert, describe, it } from "@effect/vitest"
import { acquire, free, name, open, queue, release, token } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

const sessions = { ann: 900_000, bob: 900_000, cy: 900_000, dee: 900_000 }

/** A lock with three past holds of 10, 20 and 30 ms. */
const withPastHolds = () => {
  const story = new Story(sessions)
  for (const [token, start, held] of [[1, 100, 10], [2, 200, 20], [3, 300, 30]] as const) {
    story.table.apply(start, [acquire("a", "ann")], { wallMillis: start, historyMax: 100 })
    story.at(start + held, release("r", "ann", token))
  }
  return story
}

const explain = (story: Story, now = story.table.time) => story.table.explain(name("l"), now)

const waits = (story: Story, now?: number) => explain(story, now).queue.map(({ estimatedWaitMs }) => estimatedWaitMs)

describe("explain", () => {
  it("explain shows the lock and its queue in order, with each waiter's elapsed and remaining wait", () => {
    const story = new Story(sessions)
    story.at(
      1,
      acquire("a", "ann"),
      queue("b", "bob", { owner: "o" }),
      acquire("c", "cy", { mode: "shared", waitMs: 50 })
    )
    const { queue: waiting, view } = explain(story, 11)
    const { holders: [holder], ...lock } = story.table.lock(name("l"), 11)
    // ann was opened at 0 and never renewed.
    assert.deepStrictEqual(view, { ...lock, holders: [{ ...holder!, renewedMs: 11 }] })
    assert.deepStrictEqual(waiting.map(({ label, mode, owner }) => [label, owner, mode]), [
      ["bob", "o", "exclusive"],
      ["cy", "", "shared"]
    ])
    assert.deepStrictEqual(waiting.map(({ waitEndsInMs, waitedMs }) => [waitedMs, waitEndsInMs]), [
      [10, 999_990],
      [10, 40]
    ])
  })

  it("explain shows each pending force-release, with its caller and latest deadline", () => {
    const story = new Story({ ann: 1_000, bob: 1_000 })
    story.at(1, acquire("a", "ann", { permits: 3 }), acquire("b", "bob", { permits: 3 }))
    assert.notProperty(explain(story), "notices")
    story.at(
      2,
      free("f", "l", { token: 1, withinMs: 5_000, reason: "new", notifiableTokens: [token(1)] }),
      free("g", "l", { token: 2 })
    )
    assert.deepStrictEqual(explain(story, 12).notices, [
      { lock: name("l"), token: token(1), endsInMs: 4_990, by: "ops", reason: "new" },
      // This client does not support notices, and may renew its session until the grace period ends.
      { lock: name("l"), token: token(2), endsInMs: 30_990, by: "ops" }
    ])
  })

  it("explain shows the wait-for cycle of a deadlock", () => {
    const story = new Story(sessions)
    const kept = (lock: string, of: number) => ({ holding: [{ name: name(lock), token: token(of) }] })
    story.at(1, acquire("a", "ann", { permits: 3 }), acquire("d", "dee", { permits: 3 }))
    story.at(2, acquire("b", "bob", { lock: "m" }), queue("a m", "ann", { lock: "m", ...kept("l", 1) }))
    story.at(3, queue("b l", "bob", { permits: 3, take: 2, ...kept("m", 3) }))
    assert.notProperty(explain(story), "circle")
    story.at(4, acquire("c", "cy", { permits: 2, resize: true }))
    const circle = [
      { name: name("l"), label: "ann", token: token(1) },
      { name: name("m"), label: "bob", token: token(3) }
    ]
    assert.deepStrictEqual(explain(story).circle, circle)
    story.at(5, queue("e", "dee", { permits: 2, owner: "late" }))
    assert.deepStrictEqual(explain(story).circle, circle.toReversed())
  })

  it("explain shows a wait of 0 for an idle lock", () => {
    const { atMostMs, queue: waiting, waitMs } = explain(new Story(sessions))
    assert.deepStrictEqual([waiting, waitMs, atMostMs], [[], 0, 0])
  })
})

describe("A wait estimate", () => {
  it("a wait estimate adds the median hold time for each holder or waiter ahead", () => {
    const story = withPastHolds()
    story.at(1_000, acquire("a", "ann"), queue("b", "bob"), queue("c", "cy"))
    assert.deepStrictEqual(waits(story), [20, 40])
    assert.deepInclude(explain(story), { typicalHoldMs: 20, holdsSeen: 3, waitMs: 60 })
  })

  it("the current holder's remaining time is estimated only from past holds that lasted longer", () => {
    const story = withPastHolds()
    story.at(1_000, acquire("a", "ann"), queue("b", "bob"))
    assert.deepStrictEqual(waits(story, 1_015), [15])
    assert.deepStrictEqual(waits(story, 1_025), [5])
  })

  it("a wait estimate is null if there is no past hold, or none as long as the current hold", () => {
    const story = withPastHolds()
    story.at(1_000, acquire("a", "ann"), queue("b", "bob"))
    assert.deepStrictEqual(waits(story, 1_030), [null])
    assert.strictEqual(explain(story, 1_030).waitMs, null)
    const fresh = new Story(sessions)
    fresh.at(1, acquire("a", "ann"), queue("b", "bob"))
    assert.deepStrictEqual(waits(fresh), [null])
  })

  it("a wait estimate accounts for shared waiters and for multiple permits", () => {
    const story = withPastHolds()
    const shared = { mode: "shared" } as const
    story.at(1_000, acquire("a", "ann"), queue("b", "bob", shared), queue("c", "cy", shared), queue("d", "dee"))
    assert.deepStrictEqual(waits(story), [20, 20, 40])
    const wide = withPastHolds()
    const two = { permits: 2 }
    wide.at(1_000, acquire("a", "ann", two), queue("b", "bob", two), queue("c", "cy", two), queue("d", "dee", two))
    assert.deepStrictEqual(waits(wide), [20, 20])
    assert.strictEqual(explain(wide).waitMs, 40)
  })

  it("a wait estimate skips waiters that will time out before their turn", () => {
    const story = withPastHolds()
    story.at(1_000, acquire("a", "ann"), acquire("b", "bob", { waitMs: 5 }), queue("c", "cy"))
    assert.deepStrictEqual(waits(story), [20, 20])
  })

  it("a wait estimate assumes that one-hour waiters stay queued, because clients renew such waits", () => {
    const story = new Story({ ann: 86_400_000, bob: 86_400_000, cy: 86_400_000, dee: 86_400_000 })
    story.table.apply(1, [acquire("a", "ann")], { wallMillis: 1, historyMax: 100 })
    story.at(3_000_001, release("r", "ann", 1))
    const hour = { waitMs: 3_600_000 }
    story.at(4_000_000, acquire("a", "ann"), queue("b", "bob", hour), queue("c", "cy", hour), queue("d", "dee", hour))
    assert.deepStrictEqual(waits(story), [3_000_000, 6_000_000, 9_000_000])
  })

  it("a wait has an upper bound, including lock-delays, if every holder and waiter ahead has a maxHold", () => {
    const story = new Story(sessions)
    const short = { maxHoldMs: 100, lockDelayMs: 7 }
    story.at(1, acquire("a", "ann", short), queue("b", "bob", short))
    assert.deepInclude(explain(story, 51), { atMostMs: 51 + 8 + 101 + 8, waitMs: null })
    story.at(52, queue("c", "cy"))
    assert.strictEqual(explain(story).atMostMs, null)
    // With maximal holds, check the last timestamp at which the lock is taken and the first at which it is not.
    assert.deepStrictEqual([102, 109].flatMap((time) => story.at(time)), [])
    assert.deepStrictEqual(story.at(110), ["b: granted #2 for 100, hold ends in 100"])
    assert.deepStrictEqual([211, 218].flatMap((time) => story.at(time)), [])
    assert.deepStrictEqual(story.at(51 + 168), ["c: granted #3 for 899781"])
  })

  it("a wait estimate includes a lock-delay, and the grant delay after a restore", () => {
    const story = new Story({ ...sessions, eve: 100 })
    story.at(1, acquire("a", "eve", { lockDelayMs: 50 }), queue("b", "bob"))
    story.at(101)
    assert.deepStrictEqual(waits(story), [51])
    story.table.afterRestore({ time: 0, tokensAbove: 0, grantNow: false })
    story.at(111, open("bob", 900_000), queue("b", "bob"))
    assert.deepStrictEqual(waits(story), [900_000 - 10])
  })
})
