/**
 * Lock search by name, holder and wait time, and the wait-for chains in its results.
 */
import { assert, describe, it } from "@effect/vitest"
import type { LockOrder } from "../../../src/lock/LockOrder.ts"
import { first, type SearchQuery, type SearchResult } from "../../../src/lock/LockSearch.ts"
import { restoreLockTable } from "../../../src/lock/LockTable.ts"
import { acquire, free, name, queue, release } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

const everything = { within: ["*"], contains: "", holder: "", order: "name", limit: 99, after: null } as const

const ask = (story: Story, query: Partial<SearchQuery>): SearchResult =>
  story.table.search({ ...everything, ...query }, story.table.time)

const namesOf = ({ found }: SearchResult): ReadonlyArray<string> => found.map(({ lock }) => lock.name)

/** ann holds two locks and waits for a third; bob and cyd wait for her locks. */
const withWaitChains = () => {
  const story = new Story({ ann: 10_000, bob: 10_000, cyd: 10_000, dan: 10_000 })
  story.at(10, acquire("1", "dan", { lock: "deploy/production" }))
  story.at(20, acquire("2", "ann", { lock: "reports/nightly" }), acquire("3", "ann", { lock: "reports/weekly" }))
  story.at(30, queue("4", "bob", { lock: "reports/nightly" }))
  story.at(40, queue("5", "ann", { lock: "deploy/production" }), queue("6", "cyd", { lock: "reports/nightly" }))
  return story
}

describe("A lock search", () => {
  it("a search filters by a substring of the name, of the holder, or of both", () => {
    const story = withWaitChains()
    assert.deepStrictEqual(namesOf(ask(story, { contains: "/nig" })), ["reports/nightly"])
    assert.deepStrictEqual(namesOf(ask(story, { holder: "an" })), [
      "deploy/production",
      "reports/nightly",
      "reports/weekly"
    ])
    assert.deepStrictEqual(namesOf(ask(story, { holder: "ann", contains: "week" })), ["reports/weekly"])
    assert.deepStrictEqual(namesOf(ask(story, { contains: "no such" })), [])
  })

  it.each<[LockOrder, ReadonlyArray<string>]>([
    ["waiting", ["reports/nightly", "deploy/production"]],
    ["waited", ["reports/nightly", "deploy/production"]],
    ["held", ["deploy/production", "reports/nightly", "reports/weekly"]],
    ["holder", ["reports/nightly", "reports/weekly", "deploy/production"]]
  ])("a search sorted by %s returns %j", (order, expected) => {
    assert.deepStrictEqual(namesOf(ask(withWaitChains(), { order })), expected)
  })

  it("a search lists the notices of a lock that is being force-released", () => {
    const story = withWaitChains()
    story.at(50, free("7", "deploy/production"))
    const requesters = ask(story, {}).found.map(({ lock }) => lock.notices?.map(({ by }) => by))
    assert.deepStrictEqual(requesters, [["ops"], undefined, undefined])
  })

  it("a search sorts by longest wait after the first waiter has left the queue", () => {
    const story = withWaitChains()
    story.at(50, release("7", "ann", 2, { lock: "reports/nightly" }))
    assert.deepStrictEqual(namesOf(ask(story, { order: "waited" })), ["deploy/production", "reports/nightly"])
    assert.deepStrictEqual(ask(story, { order: "waited" }).found.map(({ lock }) => lock.longestWaitMs), [10, 10])
    story.at(
      60,
      release("8", "bob", 4, { lock: "reports/nightly" }),
      release("9", "dan", 1, { lock: "deploy/production" })
    )
    assert.deepStrictEqual(namesOf(ask(story, { order: "waited" })), [])
  })

  it("a search sorts by longest wait after a snapshot is restored", () => {
    const { table } = withWaitChains()
    const reader = table.snapshot()
    const restoring = restoreLockTable()
    for (let chunk = reader.next(); chunk !== null; chunk = reader.next()) restoring.add(chunk)
    const query = { ...everything, order: "waited" } as const
    assert.deepStrictEqual(restoring.finish().search(query, 50), table.search(query, 50))
  })

  it("a search returns only locks that match `within`, in every sort order", () => {
    const within = ["reports/weekly", "deploy/*"]
    for (const order of ["name", "held", "holder"] as const) {
      assert.sameMembers(
        [...namesOf(ask(withWaitChains(), { order, within }))],
        ["deploy/production", "reports/weekly"]
      )
    }
    assert.deepStrictEqual(namesOf(ask(withWaitChains(), { order: "waiting", within })), ["deploy/production"])
  })

  it("a search scans a bounded number of locks per query, and returns each lock once", () => {
    const story = new Story({ ann: 1_000, bob: 1_000 })
    const names = Array.from({ length: 9_000 }, (_, at) => `l${String(at).padStart(5, "0")}`)
    story.at(1, ...names.map((lock) => acquire(lock, "ann", { lock })))
    story.at(2, ...names.map((lock) => queue(`w${lock}`, "bob", { lock })))
    for (const order of ["name", "held", "waiting", "waited"] as const) {
      let found: SearchResult["found"] = []
      let after: SearchQuery["after"] = null
      let queries = 0
      do {
        const part = ask(story, { order, contains: "9", limit: 9_000, after })
        found = first([...found, ...part.found], 9_000)
        after = part.after
        queries++
      } while (after !== null)
      assert.deepStrictEqual(found.map(({ lock }): string => lock.name), names.filter((one) => one.includes("9")))
      assert.strictEqual(queries, 3)
    }
  })
})

describe("The wait-for chain of a lock", () => {
  it("a wait-for chain leads from a lock's holder to a client that is not waiting", () => {
    const story = withWaitChains()
    story.at(50, queue("7", "dan", { lock: "disk" }))
    const [nightly] = ask(story, { contains: "nightly" }).found
    assert.deepStrictEqual(nightly?.lock.waitingOn, [
      { name: name("deploy/production"), position: 1, label: "dan", owner: "" }
    ])
    assert.deepStrictEqual(story.table.explain(name("reports/nightly"), 50).waitingOn, nightly?.lock.waitingOn)
    assert.isUndefined(story.table.explain(name("deploy/production"), 50).waitingOn)
  })

  it("no wait-for chain is inferred for a session with many locks, unless the acquire declares `holding`", () => {
    const story = withWaitChains()
    const many = Array.from({ length: 80 }, (_, at) => acquire(`m${at}`, "bob", { lock: `many/${at}` }))
    story.at(50, ...many, queue("7", "bob", { lock: "reports/weekly" }))
    const stepsOf = (lock: string) => story.table.explain(name(lock), 50).waitingOn?.map((step): string => step.name)
    assert.isUndefined(stepsOf("many/1"))
    const token = story.table.lock(name("many/2"), 50).holders[0]!.token
    const holding = [{ name: name("many/2"), token }]
    story.at(60, queue("8", "bob", { lock: "reports/weekly", owner: "2", holding }))
    assert.isUndefined(stepsOf("many/1"))
    assert.deepStrictEqual(stepsOf("many/2"), ["reports/weekly", "deploy/production"])
  })
})
