/** Tests pages and evictions that end in the middle of a log entry's events. */
import { assert, describe, it } from "@effect/vitest"
import { EventLog, type Position } from "../../src/node/EventLog.ts"
import { Term } from "../../src/raft/Entry.ts"

const eventsPerEntry = [1, 0, 9, 2, 0, 0, 5]
const all = eventsPerEntry.flatMap((length, at) => Array.from({ length }, (_, n) => ({ index: at + 1, n: n + 1 })))

const readInPages = (capacity: number, pageSize: number) => {
  const log = new EventLog(capacity, 0)
  for (const [at, length] of eventsPerEntry.entries()) {
    log.add(at + 1, Array.from({ length }, () => ({ kind: "leader", term: Term.make(1), leaderId: null })))
  }
  let after: Position = { index: 0, n: 0 }
  const pages = all.map(() => {
    const page = log.read(after, pageSize)
    after = page.upTo
    return page
  })
  return {
    positions: pages.flatMap(({ events }) => events.map(({ position }) => position)),
    gaps: pages.flatMap(({ missing }) => missing ?? [])
  }
}

describe.each([1, 2, 4, 9, 17])("With pages of %i events", (pageSize) => {
  it("a reader gets each event once, however many events an entry has", () => {
    assert.deepStrictEqual(readInPages(all.length, pageSize), { positions: all, gaps: [] })
  })

  it("a reader gets one gap and each retained event, wherever the eviction has ended", () => {
    for (let capacity = 1; capacity < all.length; capacity++) {
      assert.deepStrictEqual(readInPages(capacity, pageSize), { positions: all.slice(-capacity), gaps: ["forgotten"] })
    }
  })
})
