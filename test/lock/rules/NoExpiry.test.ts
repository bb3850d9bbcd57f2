/**
 * Grants without expiry last until they are released or force-released, or their session is ended.
 */
import { assert, describe, it } from "@effect/vitest"
import { acquire, acquireImplicit, end, free, name, queue, release, renew } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

const endless = { implicitSession: { ttlMs: Infinity, label: "cron" } }
const years = 300 * 365 * 86_400_000

/** Returns a table in which, at time 0, `cron` holds `l` without expiry and `bob` waits for it. */
const held = (): Story => {
  const story = new Story({ bob: 2 * years })
  story.at(0, acquireImplicit("a", "cron", endless), queue("b", "bob", { waitMs: 2 * years }))
  return story
}

const holderOf = (story: Story) => story.table.lock(name("l"), story.table.time).holders[0]

describe("A grant without expiry", () => {
  it("a grant without expiry is still held after 300 years, and reports that it never expires", () => {
    const story = held()
    assert.deepStrictEqual(story.at(years), [])
    assert.deepInclude(holderOf(story), { label: "cron", expiresInMs: 2 ** 31 - 1, expires: "never" })
    const [session] = story.table.sessions({ limit: 1 }, years).sessions
    assert.deepInclude(session, { label: "bob", ttlMs: 2 * years })
    assert.notProperty(session, "expires")
  })

  it("a grant without expiry leaves no session behind when it is released or its session is ended", () => {
    for (const over of [release("x", "cron", 1), end("cron", "x")]) {
      const story = held()
      assert.include(story.at(5, over), `b: granted #2 for ${2 * years - 5}`)
      assert.deepStrictEqual(story.table.totals(), { sessions: 1, locks: 1, held: 1, waiting: 0 })
    }
  })

  it("a grant without expiry leaves no session behind when its acquire is rejected", () => {
    const story = held()
    assert.deepStrictEqual(story.at(5, acquireImplicit("c", "other", endless)), ["c: held by cron#1, 1 wait"])
    assert.strictEqual(story.table.totals().sessions, 2)
  })

  it("a renewal with a finite TTL gives a grant an expiry, and an infinite TTL removes it", () => {
    const story = held()
    assert.deepStrictEqual(story.at(years, renew("cron")), [`renew cron: SessionRenewed for ${2 ** 31 - 1}`])
    assert.deepStrictEqual(story.at(years, renew("cron", "r", 5_000)), ["r: SessionRenewed for 5000"])
    assert.strictEqual(holderOf(story)?.expiresInMs, 5_000)
    assert.deepStrictEqual(story.at(years + 5_000, renew("cron", "p", Infinity)), [
      `p: SessionRenewed for ${2 ** 31 - 1}`
    ])
    assert.strictEqual(holderOf(story)?.expires, "never")
    story.at(years + 5_000, renew("cron", "s", 1))
    assert.deepStrictEqual(story.at(years + 5_002), [`b: granted #2 for ${years - 5_002}`])
  })

  it("a grant without expiry is force-released within the grace period, whether or not its client renews", () => {
    const story = held()
    const dry = story.table.apply(10, [free("dry", "l", { withinMs: 30_000, dryRun: true })])
    assert.deepInclude(dry[0]?.reply, { _tag: "Freed", endsInMs: 30_000 })
    const [freed] = story.table.apply(10, [free("f", "l", { withinMs: 30_000 })])
    assert.deepInclude(freed?.reply, { _tag: "Freed", endsInMs: 30_000 })
    assert.deepStrictEqual(story.at(20_000, renew("cron")), ["renew cron: SessionExpired"])
    assert.deepStrictEqual(story.at(30_010), [])
    assert.deepStrictEqual(story.at(30_011), [`b: granted #2 for ${2 * years - 30_011}`])
  })

  it("a grant without expiry counts toward account limits, and survives the account's revocation", () => {
    const story = new Story()
    story.table.limit(() => ({ locks: 1, sessions: 1 }))
    const ofAnn = { implicitSession: { ttlMs: Infinity, label: "cron", account: "ann" } }
    story.at(0, acquireImplicit("a", "cron", ofAnn))
    assert.deepStrictEqual(story.at(0, acquireImplicit("b", "more", { ...ofAnn, lock: "other" })), ["b: LimitReached"])
    story.table.apply(1, [], undefined, [{ account: "ann", by: "ops", isNow: false }])
    assert.deepStrictEqual([story.at(years), story.look()], [[], "held by cron#1"])
    assert.notProperty(story.table.explain(name("l"), years), "notices")
    story.at(years, free("f", "l", { withinMs: 1_000 }))
    assert.deepStrictEqual([story.at(years + 1_001), story.look()], [[], "free"])
  })

  it("a renewal with an infinite TTL keeps the old TTL if the session holds no lock", () => {
    const story = new Story({ ann: 100 })
    assert.deepStrictEqual(story.at(0, renew("ann", "p", Infinity)), ["p: SessionRenewed for 100"])
    story.at(0, acquire("a", "ann"))
    assert.deepStrictEqual(story.at(0, renew("ann", "p", Infinity)), [`p: SessionRenewed for ${2 ** 31 - 1}`])
  })
})
