/**
 * Minimum hold: a client finishes and leaves, and its lock stays taken for a while without anyone relying on it.
 */
import { assert, describe, it } from "@effect/vitest"
import { acquire, end, free, leave, name, open, queue, release, renew } from "../support/commands.ts"
import { bytesOf, restored } from "../support/snapshots.ts"
import { Story } from "../support/Story.ts"

const hour = 3_600_000

/** `ann` holds `l` from time 0, and leaves at 1,000 with a hold of one hour. `bob` waits for the lock. */
const left = (options: Parameters<typeof acquire>[2] = {}): Story => {
  const story = new Story({ ann: 15_000, bob: 2 * hour })
  story.at(0, acquire("a", "ann", options))
  assert.deepStrictEqual(story.at(1_000, leave("ann", hour), queue("b", "bob", { waitMs: 2 * hour })), [
    `leave ann: SessionRenewed for ${hour}`
  ])
  return story
}

const holderOf = (story: Story) => story.table.lock(name("l"), story.table.time).holders[0]

describe("A minimum hold", () => {
  it("a minimum hold keeps the lock taken until the TTL elapses, and is reported as `kept`", () => {
    const story = left()
    assert.deepInclude(holderOf(story), { label: "ann", kept: true, expiresInMs: hour })
    const [ann, bob] = story.table.sessions({ limit: 2 }, 1_000).sessions
    assert.deepStrictEqual([ann?.kept, bob?.kept], [true, undefined])
    assert.deepStrictEqual(story.at(1_000 + hour), [])
    assert.deepStrictEqual(story.at(1_001 + hour), [`b: granted #2 for ${hour - 1_001}`])
  })

  it("a minimum hold ends like a release, without a lock-delay", () => {
    const story = left({ lockDelayMs: 60_000 })
    story.table.takeEvents()
    assert.lengthOf(story.at(1_001 + hour), 1)
    const [ended] = story.table.takeEvents()
    assert.deepInclude(ended, { kind: "released", label: "ann", reason: "session-ended", millis: hour + 1_001 })
  })

  it("the expiry event of a maximum hold is marked as `kept` only during a minimum hold", () => {
    const working = new Story({ ann: hour })
    working.at(0, acquire("a", "ann", { maxHoldMs: 5_000 }))
    const marks = [left({ maxHoldMs: 5_000 }), working].map((story) => {
      story.at(5_001)
      return story.table.takeEvents().filter(({ kind }) => kind === "expired").map(({ kept }) => kept)
    })
    assert.deepStrictEqual(marks, [[true], [undefined]])
  })

  it("a minimum hold is not extended by a delayed duplicate of any renewal", () => {
    const story = left()
    assert.deepStrictEqual(story.at(5_000, renew("ann"), renew("ann", "ttl", 2 * hour), leave("ann", 2 * hour)), [
      "renew ann: SessionExpired",
      "ttl: SessionExpired",
      `leave ann: SessionRenewed for ${hour - 4_000}`
    ])
  })

  it("a minimum hold is not started by a delayed `leaves` renewal with a stale seq", () => {
    const story = new Story({ ann: 15_000 })
    story.at(0, acquire("a", "ann", { seq: 1 }), renew("ann", "r", 15_000, { seq: 3, seqDone: 2 }))
    story.at(0, leave("ann", hour, { seq: 2 }))
    assert.notProperty(holderOf(story), "kept")
    assert.strictEqual(holderOf(story)?.expiresInMs, 15_000)
  })

  it("a session in its minimum hold rejects further acquires", () => {
    assert.deepStrictEqual(left().at(5_000, acquire("c", "ann", { lock: "other" }), acquire("a", "ann")), [
      "c: SessionExpired",
      "a: SessionExpired"
    ])
  })

  it("starting a minimum hold removes the session's waiters from all queues", () => {
    const story = new Story({ ann: 15_000, bob: 15_000 })
    const other = { lock: "other" }
    story.at(0, acquire("a", "ann"), acquire("b", "bob", other), queue("waiter", "ann", other))
    assert.deepStrictEqual(story.at(1_000, leave("ann", hour)), [
      "waiter: SessionExpired",
      `leave ann: SessionRenewed for ${hour}`
    ])
    story.at(1_000, release("r", "bob", 2, other))
    assert.deepStrictEqual([story.look(), story.look("other")], ["held by ann#1", "free"])
  })

  it("a session in its minimum hold ends as soon as it holds no lock", () => {
    const story = new Story({ ann: 15_000, bob: 15_000 })
    story.at(0, acquire("b", "bob"), queue("waiter", "ann"))
    assert.deepStrictEqual(story.at(1_000, leave("ann", hour)), ["waiter: SessionExpired", "leave ann: SessionExpired"])
    assert.deepStrictEqual(story.at(1_000, leave("bob", hour), release("r", "bob", 1)), [
      `leave bob: SessionRenewed for ${hour}`,
      "r: Released"
    ])
    assert.strictEqual(story.table.totals().sessions, 0)
  })

  it("a minimum hold can be ended early by a release or EndSession, which leaves no session behind", () => {
    for (const over of [release("x", "ann", 1), end("ann", "x")]) {
      const story = left()
      assert.include(story.at(5_000, over), `b: granted #2 for ${2 * hour - 5_000}`)
      assert.strictEqual(story.table.totals().sessions, 1)
    }
  })

  it("a minimum hold is force-released immediately, without a grace period", () => {
    const story = left({ lockDelayMs: 60_000 })
    const dry = story.table.apply(5_000, [free("dry", "l", { dryRun: true })])
    assert.deepInclude(dry[0]?.reply, { _tag: "Freed", endsInMs: 0, alsoEnds: [] })
    const noticeOptions = { repeatsNotice: true, notifiableTokens: [] }
    assert.deepStrictEqual(story.at(5_000, free("f", "l", noticeOptions)), [
      "f: Freed",
      `b: granted #2 for ${2 * hour - 5_000}`
    ])
    assert.strictEqual(story.table.totals().sessions, 1)
    const other = left()
    other.at(5_000, open("cy", hour), queue("c", "cy", { takeBackMs: 30_000 }))
    assert.strictEqual(other.look(), "held by bob#2, 1 wait")
  })

  it("a minimum hold survives a snapshot", () => {
    const story = left()
    const copy = restored([bytesOf(story.table)])
    assert.strictEqual(copy.digest(), story.table.digest())
    assert.isTrue(copy.lock(name("l"), 1_000).holders[0]?.kept)
    assert.strictEqual(bytesOf(copy)[4], 4)
  })

  it("a minimum hold keeps its remaining time after a restore from a backup, without delaying other locks", () => {
    const { table } = left()
    assert.deepInclude(table.afterRestore({ time: 0, tokensAbove: 0, grantNow: false }), {
      sessionsEnded: 1,
      locksKept: 1,
      grantsAfterMillis: 2 * hour
    })
    const story = new Story({ ann: 15_000 })
    story.at(0, acquire("a", "ann"))
    story.at(1_000, leave("ann", hour), open("cy", 20_000))
    const facts = story.table.afterRestore({ time: 0, tokensAbove: 0, grantNow: false })
    assert.deepInclude(facts, { sessionsEnded: 1, locksFreed: 0, locksKept: 1, grantsAfterMillis: 20_000 })
    const asked = { waitMs: 2 * hour }
    story.at(1_000, open("dan", 2 * hour), queue("d", "dan", asked), queue("e", "dan", { lock: "other", ...asked }))
    const copy = restored([bytesOf(story.table)])
    assert.strictEqual(copy.digest(), story.table.digest())
    assert.lengthOf(story.at(21_000), 1)
    assert.deepInclude(holderOf(story), { label: "ann", kept: true, expiresInMs: hour - 20_000 })
    assert.deepStrictEqual(story.at(1_000 + hour), [])
    assert.lengthOf(story.at(1_001 + hour), 1)
  })
})
