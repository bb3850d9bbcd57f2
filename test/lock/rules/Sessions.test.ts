/**
 * Explicit sessions, and implicit sessions created by an acquire.
 */
import { assert, describe, it } from "@effect/vitest"
import { SessionHash } from "../../../src/lock/Identifiers.ts"
import { abandon, acquire, acquireImplicit, free, open, queue, release, renew } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

describe("A session", () => {
  it("a session stays alive while it is renewed, and then expires", () => {
    const story = new Story()
    assert.deepStrictEqual(story.at(0, open("ann", 100)), ["open ann: SessionOpened for 100"])
    assert.deepStrictEqual(story.table.hasSessions, true)
    assert.deepStrictEqual(story.at(99, renew("ann")), ["renew ann: SessionRenewed for 100"])
    assert.deepStrictEqual(story.at(199), [])
    assert.deepStrictEqual(story.table.hasSessions, true)
    assert.deepStrictEqual(story.at(200, renew("ann")), ["renew ann: SessionExpired"])
    assert.deepStrictEqual(story.table.hasSessions, false)
  })

  it("the slack of a renewal is the distance to the last renewal or to 90% of the TTL, and 0 without a lease", () => {
    const story = new Story({ ann: 100 })
    const slackAt = (time: number) => {
      story.at(time)
      return story.table.renewalSlack(SessionHash.make("ann"))
    }
    assert.deepStrictEqual([0, 30, 45, 80, 101].map(slackAt), [0, 30, 45, 10, 0])
  })

  it("a session keeps a TTL set by a renewal", () => {
    const story = new Story({ ann: 100 })
    story.at(0, acquire("a", "ann"))
    assert.deepStrictEqual(story.at(10, renew("ann", "longer", 5_000)), ["longer: SessionRenewed for 5000"])
    assert.deepStrictEqual(story.at(20, renew("ann", "shorter", 30)), ["shorter: SessionRenewed for 30"])
    assert.deepStrictEqual(story.at(50, renew("ann")), ["renew ann: SessionRenewed for 30"])
    assert.deepStrictEqual([story.look(), story.at(80), story.look()], ["held by ann#1", [], "held by ann#1"])
    assert.deepStrictEqual([story.at(81), story.look()], [[], "free"])
  })

  it("a delayed duplicate of an earlier renewal renews the session, but does not change its TTL", () => {
    const story = new Story({ ann: 100 })
    const first = renew("ann", "first", 30, { seq: 1 })
    assert.deepStrictEqual(story.at(10, first), ["first: SessionRenewed for 30"])
    assert.deepStrictEqual(story.at(20, renew("ann", "second", 5_000, { seq: 2, seqDone: 1 })), [
      "second: SessionRenewed for 5000"
    ])
    assert.deepStrictEqual(story.at(30, first), ["first: SessionRenewed for 5000"])
  })

  it("a renewal cannot shorten the TTL of a session that holds or waits for two locks", () => {
    const story = new Story({ ann: 100, bob: 9_000 })
    story.at(0, acquire("a", "ann"), acquire("b", "bob", { lock: "b" }), queue("c", "ann", { lock: "b" }))
    assert.deepStrictEqual(story.at(10, renew("ann", "shorter", 30)), ["shorter: SessionRenewed for 100"])
    assert.deepStrictEqual(story.at(10, renew("ann", "longer", 300)), ["longer: SessionRenewed for 300"])
    story.at(10, release("r", "ann", 1))
    assert.deepStrictEqual(story.at(10, renew("ann", "shorter", 30)), ["shorter: SessionRenewed for 30"])
  })

  it("a renewal cannot extend a session beyond the deadline of a pending force-release", () => {
    const story = new Story({ ann: 100 })
    story.at(0, acquire("a", "ann"))
    assert.deepStrictEqual(story.at(0, free("f", "l", { withinMs: 50 })), ["f: Freed"])
    assert.deepStrictEqual(story.at(50, renew("ann", "longer", 5_000)), ["longer: SessionRenewed for 100"])
    assert.deepStrictEqual(
      [story.at(150), story.look(), story.at(151), story.look()],
      [[], "held by ann#1", [], "free"]
    )
  })

  it("a session is unchanged by a duplicate OpenSession", () => {
    const story = new Story({ ann: 100 })
    assert.deepStrictEqual(story.at(30, open("ann", 100)), ["open ann: SessionOpened for 70"])
    assert.deepStrictEqual(story.table.sessions({ limit: 9 }, 30).sessions.length, 1)
  })

  it("an acquire in an unknown session fails with SessionExpired", () => {
    assert.deepStrictEqual(new Story().at(1, acquire("a", "nobody")), ["a: SessionExpired"])
  })
})

describe("An implicit session", () => {
  it("an implicit session restarts its TTL when the lock is granted", () => {
    const story = new Story({ bob: 9_000 })
    assert.deepStrictEqual(story.at(1, acquireImplicit("a", "m")), ["a: granted #1 for 1000"])
    assert.deepStrictEqual(
      story.at(2, queue("b", "bob"), queue("c", "n", { implicitSession: { ttlMs: 2_000, label: "n" } })),
      []
    )
    assert.deepStrictEqual(story.at(500, release("r", "m", 1)), ["r: Released", "b: granted #2 for 8500"])
    assert.deepStrictEqual(story.at(1_500, release("r", "bob", 2)), ["r: Released", "c: granted #3 for 2000"])
  })

  it("an implicit session is not renewed by a later acquire", () => {
    const story = new Story()
    story.at(1, acquireImplicit("a", "m"))
    assert.deepStrictEqual(story.at(500, release("r", "m", 1), acquire("a2", "m")), [
      "r: Released",
      "a2: granted #2 for 501"
    ])
  })

  it("an implicit session can be renewed while its acquire waits", () => {
    const story = new Story({ bob: 9_000 })
    story.at(1, acquire("b", "bob"), queue("a", "m", { implicitSession: { ttlMs: 100, label: "m" } }))
    assert.deepStrictEqual(story.at(90, renew("m")), ["renew m: SessionRenewed for 100"])
    assert.deepStrictEqual(story.at(190), [])
    assert.deepStrictEqual(story.at(191), ["a: SessionExpired"])
    assert.deepStrictEqual(story.look(), "held by bob#1")
  })

  const gone = (story: Story) =>
    assert.deepStrictEqual(story.at(story.table.time, renew("m")), ["renew m: SessionExpired"])

  it("an implicit session ends when its acquire fails with LockHeld", () => {
    const story = new Story({ bob: 9_000 })
    assert.deepStrictEqual(story.at(1, acquire("b", "bob"), acquireImplicit("a", "m")), [
      "b: granted #1 for 8999",
      "a: held by bob#1"
    ])
    gone(story)
  })

  it("an implicit session ends when its acquire fails with WaitTimedOut", () => {
    const story = new Story({ bob: 9_000 })
    story.at(1, acquire("b", "bob"), acquireImplicit("a", "m", { waitMs: 10 }))
    assert.deepStrictEqual(story.at(12), ["a: WaitTimedOut"])
    gone(story)
  })

  it("an implicit session ends when its acquire fails with ModeConflict", () => {
    const story = new Story({ bob: 9_000 })
    story.at(1, acquire("b", "bob"))
    assert.deepStrictEqual(story.at(2, acquireImplicit("a", "m", { permits: 3 })), ["a: conflict with exclusive 1"])
    gone(story)
  })

  it("an implicit session ends when its acquire fails with RequestStale", () => {
    const story = new Story()
    assert.deepStrictEqual(story.at(1, acquireImplicit("a", "m", { seq: 1, seqDone: 1 })), ["a: RequestStale"])
    gone(story)
  })

  it.each(["waits", "holds"])(
    "an implicit session ends when its attempt is abandoned while it %s",
    (state) => {
      const story = new Story({ bob: 9_000 })
      const attempt = acquireImplicit("a", "m", { waitMs: 500 })
      story.at(1, ...(state === "waits" ? [acquire("b", "bob")] : []), attempt)
      assert.deepStrictEqual(story.at(2, abandon("x", attempt)), [
        ...(state === "waits" ? ["a: withdrawn"] : []),
        "x: withdrawn"
      ])
      gone(story)
    }
  )

  it("an implicit session survives when a later attempt is abandoned, because the client knows its ID", () => {
    const story = new Story()
    story.at(1, acquireImplicit("a", "m"))
    const later = acquire("a2", "m")
    story.at(2, later)
    assert.deepStrictEqual(story.at(3, abandon("x", later), renew("m")), [
      "x: not withdrawn",
      "renew m: SessionRenewed for 1000"
    ])
  })

  it("an implicit session cannot acquire a second lock", () => {
    const story = new Story()
    story.at(1, acquireImplicit("a", "m"))
    assert.deepStrictEqual(story.at(2, acquire("b", "m", { lock: "other" })), ["b: SessionExpired"])
    assert.deepStrictEqual(story.look("other"), "free")
  })

  it("an implicit session outlives its release until the TTL elapses, so a retried release succeeds", () => {
    const story = new Story()
    story.at(1, acquireImplicit("a", "m"))
    assert.deepStrictEqual(story.at(2, release("r", "m", 1)), ["r: Released"])
    assert.deepStrictEqual(story.at(1_001, release("r", "m", 1)), ["r: was over"])
    assert.deepStrictEqual(story.at(1_002, release("r", "m", 1)), ["r: NotHolder"])
  })

  it("an implicit session returns the same grant to a duplicate acquire while it holds the lock", () => {
    const story = new Story()
    assert.deepStrictEqual(story.at(1, acquireImplicit("a", "m"), acquireImplicit("a", "m")), [
      "a: granted #1 for 1000",
      "a: granted #1 for 1000"
    ])
    assert.deepStrictEqual(story.at(2, acquireImplicit("a", "m")), ["a: granted #1 for 999"])
  })

  it("an implicit session ignores a duplicate acquire while it waits", () => {
    const story = new Story({ bob: 9_000 })
    story.at(1, acquire("b", "bob"), acquireImplicit("a", "m", { waitMs: 100 }))
    assert.deepStrictEqual(story.at(50, acquireImplicit("a", "m", { waitMs: 100 })), [])
    assert.deepStrictEqual(story.at(102), ["a: WaitTimedOut"])
  })

  it.each([
    ["after the release", (story: Story) => story.at(2, release("r", "m", 1))],
    ["after a later attempt", (story: Story) => story.at(2, acquire("a2", "m"))]
  ])("an implicit session grants nothing to a duplicate acquire that arrives %s", (_, happens) => {
    const story = new Story()
    story.at(1, acquireImplicit("a", "m"))
    happens(story)
    const before = story.look()
    assert.deepStrictEqual(story.at(3, acquireImplicit("a", "m")), ["a: SessionExpired"])
    assert.deepStrictEqual(story.look(), before)
    assert.deepStrictEqual(story.at(4, renew("m")), ["renew m: SessionRenewed for 1000"])
  })
})
