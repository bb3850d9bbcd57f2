/** The balance and the stability of the assignment. */
import { assert, it } from "@effect/vitest"
import { assign } from "../../../src/client/partitions/Assignment.ts"

const none = new Set<number>()

const tokens = (length: number, seed: number) => Array.from({ length }, (_, index) => seed * 10_000 + 37 * index + 1)

const moves = (before: ReadonlyArray<number>, after: ReadonlyArray<number>) =>
  before.filter((owner, partition) => owner !== after[partition]).length

it("shares differ by at most one, and a suspension takes no partition from another worker", () => {
  for (const count of [1, 2, 3, 7, 12, 25, 256]) {
    for (let size = 1; size <= 13; size++) {
      const workers = tokens(size, count)
      const base = assign(count, workers, none)
      for (let inactive = 0; inactive < size; inactive++) {
        const [suspended, active] = [workers.slice(0, inactive), workers.slice(inactive)]
        const owners = assign(count, workers, new Set(suspended))
        const shares = active.map((worker) => owners.filter((owner) => owner === worker).length)
        assert.strictEqual(shares.reduce((sum, share) => sum + share), count)
        assert.isAtMost(Math.max(...shares) - Math.min(...shares), 1)
        assert.strictEqual(moves(base, owners), base.filter((owner) => suspended.includes(owner)).length)
      }
      assert.deepStrictEqual(assign(count, workers, new Set(workers)), base)
    }
  }
})

it.each([
  { count: 256, size: 4, extraMax: 16 },
  { count: 256, size: 12, extraMax: 20 },
  { count: 4_096, size: 100, extraMax: 64 }
])("a join or a departure of $size workers moves one share of $count and at most $extraMax more", (limits) => {
  const { count, extraMax, size } = limits
  for (let seed = 0; seed < 10; seed++) {
    const workers = tokens(size + 1, seed)
    const all = assign(count, workers, none)
    for (const fewer of [workers.slice(1), workers.slice(0, -1)]) {
      assert.isAtMost(moves(all, assign(count, fewer, none)), Math.ceil(count / (size + 1)) + extraMax)
    }
  }
})
