/** Grouping the lock list by prefix, against a fake of the paginated list endpoint. */
import { assert, describe, it } from "@effect/vitest"
import { Schema } from "effect"
import type { LockView } from "../../src/api/LockEndpoints.ts"
import { lockCursor } from "../../src/api/Pagination.ts"
import type { LockSearch } from "../../src/dashboard/Api.ts"
import { groupedLocks } from "../../src/dashboard/LocksByPrefix.ts"

const lockOf = (name: string): LockView => (
  { name, mode: null, permits: 1, holders: [], queueLength: 0, lockDelayLeftMs: 0, lastToken: null }
)

const numbered = (prefix: string, length: number) => Array.from({ length }, (_, index) => `${prefix}${index}`)

const browse = async (names: ReadonlyArray<string>, parent = "") => {
  let requests = 0
  const list = ({ cursor, limit = 0, prefix = "" }: LockSearch) => {
    requests++
    const after = cursor === undefined ? "" : Schema.decodeSync(lockCursor)(cursor)
    const rest = names.toSorted().filter((name) => name.startsWith(prefix) && name > after)
    const next = rest.length > limit ? Schema.encodeSync(lockCursor)(rest[limit - 1]!) : null
    const data = { locks: rest.slice(0, limit).map(lockOf), cursor: next }
    return { key: "", load: () => Promise.resolve({ ageMs: 0, data }) }
  }
  const { data: { hasMore, rows } } = await groupedLocks(list, parent, 100).load()
  const labels = rows.map((row) =>
    "prefix" in row ? `${row.prefix} ${row.isComplete ? row.locks.length : "many"}` : row.name
  )
  return { labels, hasMore, requests }
}

describe("The grouped lock list", () => {
  it("the lock list collapses six or more locks with a common segment, and lists fewer individually", async () => {
    const { labels } = await browse([...numbered("a/", 6), ...numbered("b/", 2), "c", ...numbered("db2:", 7)])
    assert.deepStrictEqual(labels, ["a/ 6", "b/0", "b/1", "c", "db2: 7"])
  })

  it("the lock list skips the rest of a large group with one request", async () => {
    assert.deepStrictEqual(await browse([...numbered("größe/", 5000), "z"]), {
      labels: ["größe/ many", "z"],
      hasMore: false,
      requests: 2
    })
  })

  it("the lock list counts a group that spans two pages", async () => {
    assert.deepStrictEqual((await browse([...numbered("a/", 98), ...numbered("b/", 10)])).labels, ["a/ 98", "b/ 10"])
  })

  it("the lock list groups by the next segment within a prefix", async () => {
    assert.deepStrictEqual((await browse([...numbered("a/x/", 6), "a/y", "b"], "a/")).labels, ["a/x/ 6", "a/y"])
  })

  it("the lock list stops at the row limit or after ten requests, and reports that there is more", async () => {
    const flat = await browse(numbered("n", 150))
    assert.deepStrictEqual([flat.labels.length, flat.hasMore, flat.requests], [100, true, 1])
    const nested = await browse(numbered("g", 12).flatMap((group) => numbered(`${group}/`, 300)))
    assert.deepStrictEqual([nested.labels.length, nested.hasMore, nested.requests], [10, true, 10])
  })
})
