/** The locks of the first page, against a fake of the search endpoint. */
import { expect, it } from "@effect/vitest"
import type { LockView } from "../../src/api/LockEndpoints.ts"
import type { LockSearch } from "../../src/dashboard/Api.ts"
import { topLocks } from "../../src/dashboard/TopLocks.ts"
import { stub } from "../support/Stub.ts"

const numbered = (prefix: string, length: number) => Array.from({ length }, (_, index) => `${prefix}${index}`)

it.each([
  { elections: 1, others: 0, shown: 0, limits: [10] },
  { elections: 1, others: 2_000, shown: 5, limits: [10] },
  { elections: 50, others: 2, shown: 2, limits: [10, 100] },
  { elections: 1_000, others: 2, shown: 0, limits: [10, 100, 1_000] }
])(
  "the list skips $elections elections that precede $others other locks",
  async ({ elections, others, ...expected }) => {
    const names = [...numbered("elections/", elections), ...numbered("jobs/", others)]
    const limits: Array<number | undefined> = []
    const list = ({ limit }: LockSearch) => {
      limits.push(limit)
      const locks = names.slice(0, limit).map((name) => stub<LockView>({ name }))
      return { key: "", load: () => Promise.resolve({ ageMs: 0, data: { locks, cursor: null } }) }
    }
    const { data } = await topLocks(list, "waited").load()
    expect(data.locks.map(({ name }) => name)).toEqual(numbered("jobs/", expected.shown))
    expect([data.elections.length, limits]).toEqual([elections, expected.limits])
  }
)
