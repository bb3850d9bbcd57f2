/** Tests the results of reading locks and sessions, and that reads reveal no secrets. */
import { assert, describe, it } from "@effect/vitest"
import { acquire, end, name, open, queue, release, token } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

const held = () => {
  const story = new Story({ ann: 1_000, bob: 2_000 })
  story.at(10, acquire("a", "ann", { owner: "o", value: "v", maxHoldMs: 500 }), queue("b", "bob"))
  return story
}

describe("Reading a lock", () => {
  it("reading a lock returns its holders and queue, with times relative to the reader's clock", () => {
    assert.deepStrictEqual(held().table.lock(name("l"), 30), {
      name: name("l"),
      mode: "exclusive",
      permits: 1,
      holders: [{
        label: "ann",
        owner: "o",
        mode: "exclusive",
        token: token(1),
        heldMs: 20,
        expiresInMs: 480,
        holdEndsInMs: 480,
        value: "v"
      }],
      queueLength: 1,
      lockDelayLeftMs: 0,
      lastToken: token(1)
    })
  })

  it("reading a lock does not expire it, and shows an overdue holder with 0 ms left", () => {
    const story = held()
    const holder = story.table.lock(name("l"), 99_999).holders[0]
    assert.deepStrictEqual([holder?.expiresInMs, holder?.holdEndsInMs], [0, 0])
    assert.deepStrictEqual(story.look(), "held by ann#1, 1 wait")
  })

  it("reading a lock returns no negative time when the reader's clock is behind", () => {
    assert.deepStrictEqual(held().table.lock(name("l"), 5).holders[0]?.heldMs, 0)
  })

  const free = {
    name: name("l"),
    mode: null,
    permits: 1,
    holders: [],
    queueLength: 0,
    lockDelayLeftMs: 0,
    lastToken: null
  }

  it("a lock that was never used is reported as free", () => {
    assert.deepStrictEqual(new Story().table.lock(name("l"), 1), free)
  })

  it("a lock that has become idle is reported as if it was never used", () => {
    const story = held()
    story.at(11, release("r", "ann", 1), release("r2", "bob", 2))
    assert.deepStrictEqual(story.table.lock(name("l"), 11), free)
    assert.notInclude(story.table.digest(), "\nlock ")
  })

  it("a lock reports its last token while it is in use", () => {
    const story = held()
    story.at(11, acquire("c", "bob", { lock: "k" }), release("r", "ann", 1))
    assert.deepStrictEqual(story.table.lock(name("l"), 11).lastToken, token(3))
  })

  it("reading a lock lists all holders, whereas a rejected acquire lists only the oldest 100", () => {
    const story = new Story({ ann: 1_000, bob: 1_000 })
    const read = (owner: string) => acquire(owner, "ann", { owner, mode: "shared" })
    story.at(1, ...Array.from({ length: 120 }, (_, i) => read(`${i}`)))
    const [settled] = story.table.apply(2, [acquire("w", "bob")])
    assert(settled?.reply._tag === "LockHeld")
    assert.deepStrictEqual(
      settled.reply.holders.map((holder) => holder.owner),
      Array.from({ length: 100 }, (_, i) => `${i}`)
    )
    assert.deepStrictEqual(story.table.lock(name("l"), 2).holders.length, 120)
  })
})

describe("check", () => {
  it("check accepts only the token of a current holder of that lock", () => {
    const story = new Story({ ann: 1_000, bob: 2_000 })
    story.at(1, acquire("a", "ann", { lockDelayMs: 90, maxHoldMs: 500 }), queue("b", "bob"))
    const valid = (value: number, lock = "l") => story.table.check(name(lock), token(value))
    assert.deepStrictEqual([valid(1), valid(2), valid(1, "other")], [true, false, false])
    story.at(501)
    assert.deepStrictEqual([valid(1), valid(2)], [true, false])
    story.at(502)
    assert.deepStrictEqual([valid(1), valid(2)], [false, false])
    story.at(593)
    assert.deepStrictEqual([valid(1), valid(2)], [false, true])
  })
})

describe("The list of locks", () => {
  // In UTF-16 the emoji, two units from U+D83D on, would come before U+FB01; in UTF-8 it comes after.
  const names = ["a", "a/1", "a/10", "a/2", "b", "é", "ﬁ", "😀"]
  const story = () => {
    const story = new Story({ ann: 1_000 })
    story.at(1, ...names.toReversed().map((lock) => acquire(lock, "ann", { lock })))
    return story
  }

  it("the lock list is sorted by the UTF-8 bytes of the names", () => {
    assert.deepStrictEqual(story().table.locks({ limit: 99 }, 1).locks.map((lock): string => lock.name), names)
  })

  it.each(["a", "a/", "a/1", "c", "😀", ""])(
    "the lock list contains exactly the names with the prefix %j",
    (prefix) => {
      assert.deepStrictEqual(
        story().table.locks({ prefix, limit: 99 }, 1).locks.map((lock): string => lock.name),
        names.filter((one) => one.startsWith(prefix))
      )
    }
  )

  it.each([1, 2, 3, 8, 9])("the lock list is split into pages of %i without gaps or repeats", (limit) => {
    const { table } = story()
    const seen: Array<string> = []
    for (let page = table.locks({ limit }, 1);; page = table.locks({ limit, cursor: page.cursor }, 1)) {
      seen.push(...page.locks.map((lock) => lock.name))
      assert.isAtMost(page.locks.length, limit)
      if (page.cursor === null) break
    }
    assert.deepStrictEqual(seen, names)
  })

  it("the lock list continues after a cursor whose lock no longer exists", () => {
    const { table } = story()
    assert.deepStrictEqual(table.locks({ limit: 1, cursor: name("a/11") }, 1).locks[0]?.name, name("a/2"))
    assert.deepStrictEqual(table.locks({ limit: 9, prefix: "a/", cursor: name("a/2") }, 1), { locks: [], cursor: null })
  })

  it("the lock list includes held, awaited and delayed locks, but not idle ones", () => {
    const story = new Story({ ann: 100, bob: 900 })
    story.at(1, acquire("a", "ann", { lock: "delayed", lockDelayMs: 50 }), acquire("b", "ann", { lock: "waited" }))
    story.at(2, queue("c", "bob", { lock: "waited" }), acquire("d", "bob", { lock: "gone" }))
    story.at(100, release("r", "bob", 3, { lock: "gone" }))
    assert.deepStrictEqual(story.table.locks({ limit: 9 }, 100).locks.map((lock): string => lock.name), [
      "delayed",
      "waited"
    ])
  })
})

describe("The list of sessions", () => {
  it("the session list shows labels, times and counts in order of creation", () => {
    assert.deepStrictEqual(held().table.sessions({ limit: 9 }, 30), {
      sessions: [
        { label: "ann", ttlMs: 1_000, expiresInMs: 970, holds: 1, waits: 0 },
        { label: "bob", ttlMs: 2_000, expiresInMs: 1_970, holds: 0, waits: 1 }
      ],
      cursor: null
    })
  })

  it.each([1, 2, 3, 4])("the session list is split into pages of %i", (limit) => {
    const story = new Story({ z: 10_000, y: 10_000, gone: 10_000, x: 10_000 })
    story.at(1, end("gone"))
    const seen: Array<string> = []
    for (
      let page = story.table.sessions({ limit }, 1);;
      page = story.table.sessions({ limit, cursor: page.cursor }, 1)
    ) {
      seen.push(...page.sessions.map((session) => session.label))
      if (page.cursor === null) break
    }
    assert.deepStrictEqual(seen, ["z", "y", "x"])
  })

  it("the session list reveals no session ID or hash, even in a cursor", () => {
    const story = new Story()
    const secret = "k7Qd-hash-of-a-session"
    story.at(0, { ...open(secret, 1_000), label: "label" } as ReturnType<typeof open>, open("other", 1_000))
    story.at(1, acquire("a", secret), queue("b", "other"))
    const replies = story.table.apply(2, [acquire("b", "other")])
    const shown = [
      story.table.sessions({ limit: 1 }, 2),
      story.table.locks({ limit: 9 }, 2),
      story.table.lock(name("l"), 2),
      replies
    ]
    assert.notInclude(JSON.stringify(shown), secret)
    assert.isNotNull(story.table.sessions({ limit: 1 }, 2).cursor)
  })
})

describe("A lock view", () => {
  it("mutating a returned lock view does not affect the table", () => {
    const story = held()
    const before = story.table.digest()
    const view = story.table.lock(name("l"), 11)
    Object.assign(view, { permits: 99 })
    Object.assign(view.holders[0]!, { token: 99 })
    Array.prototype.pop.call(view.holders)
    assert.deepStrictEqual(story.table.digest(), before)
    assert.deepStrictEqual(story.look(), "held by ann#1, 1 wait")
  })
})
