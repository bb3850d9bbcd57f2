/**
 * Compares `ShortLivedMap` with `Map`, in behavior and in retained heap.
 */
import { assert, describe, it } from "@effect/vitest"
import { getHeapStatistics, setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { ShortLivedMap } from "../../src/data/ShortLivedMap.ts"

setFlagsFromString("--expose-gc")
const collect = runInNewContext("gc") as (options?: { readonly type: "minor" }) => void

interface Table {
  set(key: number, value: object): unknown
  delete(key: number): boolean
}

/** The bytes retained after many short-lived entries, before a full collection. */
const leftBy = (table: Table): number => {
  // Promotes the map's first table to the old generation.
  collect()
  const before = getHeapStatistics().used_heap_size
  for (let round = 0; round < 20; round++) {
    for (let key = 0; key < 1_000; key++) {
      table.set(key, { key, more: [key, key, key, key] })
      table.delete(key - 10)
    }
    for (let key = 990; key < 1_000; key++) table.delete(key)
    collect({ type: "minor" })
  }
  return getHeapStatistics().used_heap_size - before
}

describe("ShortLivedMap", () => {
  it("ShortLivedMap matches the contents and order of a Map across many internal copies", () => {
    const [brief, plain] = [new ShortLivedMap<number, number>(), new Map<number, number>()]
    for (let n = 0; n < 5_000; n++) {
      const key = (n * 7_919) % 257
      brief.set(key, n)
      plain.set(key, n)
      const gone = n % 3 === 0 ? -1 : (n * 31) % 257
      assert.strictEqual(brief.delete(gone), plain.delete(gone))
    }
    assert.deepStrictEqual([...brief], [...plain])
    assert.deepStrictEqual([...brief.keys()], [...plain.keys()])
    assert.deepStrictEqual([...brief.values()], [...plain.values()])
    assert.deepStrictEqual([brief.size, brief.get(1), brief.has(1)], [plain.size, plain.get(1), plain.has(1)])
    brief.clear()
    assert.deepStrictEqual([...brief], [])
  })

  it("ShortLivedMap matches a Map after every change while it holds between zero and three entries", () => {
    const [brief, plain] = [new ShortLivedMap<number, number>(), new Map<number, number>()]
    for (let n = 0, seed = 1; n < 2_000; n++) {
      seed = seed * 48_271 % 2_147_483_647
      const key = seed % 3
      if (seed % 5 < 2) {
        brief.set(key, n)
        plain.set(key, n)
      } else assert.strictEqual(brief.delete(key), plain.delete(key))
      assert.deepStrictEqual([...brief], [...plain])
      assert.deepStrictEqual([brief.size, brief.get(0), brief.has(0)], [plain.size, plain.get(0), plain.has(0)])
    }
  })

  it("ShortLivedMap retains far less garbage than a Map between full collections", () => {
    const [brief, plain] = [leftBy(new ShortLivedMap()), leftBy(new Map())]
    assert.isAbove(plain, 1_000_000)
    assert.isBelow(brief, plain / 5)
  })
})
