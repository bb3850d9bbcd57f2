/**
 * Compares the tree with a sorted array over runs long enough to split and empty nodes, and counts comparisons.
 */
import { assert, describe, it } from "@effect/vitest"
import { Schema } from "effect"
import { OrderedIndex } from "../../src/data/OrderedIndex.ts"

interface Item {
  readonly key: number
}

const make = () => new OrderedIndex<number, Item>((item) => item.key, (left, right) => left - right)
const keysFrom = (index: OrderedIndex<number, Item>, from: number) => [...index.from(from)].map((item) => item.key)

/** The number of keys, which is enough for three levels of tree nodes that split at 64. */
const count = 20_000

/** A permutation of the numbers below `count` that is neither ascending nor descending. */
const scattered = Array.from({ length: count }, (_, i) => (i * 7_919) % count)

const Act = Schema.Struct({
  does: Schema.Literals(["add a run", "remove a run", "add one", "remove one", "look"]),
  at: Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 999 }))
})

describe("OrderedIndex", () => {
  it.prop("OrderedIndex iterates like a sorted array from any key", { acts: Schema.Array(Act) }, ({ acts }) => {
    const index = make()
    const naive = new Set<number>()
    for (const { at, does } of [...acts, { at: 0, does: "look" }]) {
      const keys = does === "look" ? [] : does.endsWith("run") ? Array.from({ length: 150 }, (_, i) => at + i) : [at]
      for (const key of keys) {
        if (does.startsWith("remove")) index.remove(key)
        else if (!naive.has(key)) index.add({ key })
        if (does.startsWith("remove")) naive.delete(key)
        else naive.add(key)
      }
      assert.strictEqual(index.has(at), naive.has(at))
      // A read flushes buffered items into the tree, so most actions are not followed by one.
      if (does !== "look") continue
      const sorted = [...naive].toSorted((one, other) => one - other)
      assert.strictEqual(index.first?.key, sorted[0])
      assert.deepStrictEqual(keysFrom(index, -1), sorted)
      assert.deepStrictEqual(keysFrom(index, at), sorted.filter((key) => key >= at))
    }
  }, { arbitrary: { runs: 150, size: 40 }, timeout: 120_000 })

  it.each([
    ["rising", scattered.toSorted((one, other) => one - other)],
    ["falling", scattered.toSorted((one, other) => other - one)],
    ["scattered", scattered]
  ])("OrderedIndex returns %s keys in order, and is empty after all are removed", (_, keys) => {
    const index = make()
    for (const key of keys) index.add({ key })
    assert.deepStrictEqual(keysFrom(index, 0), Array.from({ length: count }, (_, key) => key))
    assert.deepStrictEqual(keysFrom(index, count - 3), [count - 3, count - 2, count - 1])
    for (const key of scattered) index.remove(key)
    assert.deepStrictEqual(keysFrom(index, 0), [])
    index.add({ key: 7 })
    assert.deepStrictEqual(keysFrom(index, 0), [7])
  })

  it("OrderedIndex needs a logarithmic number of comparisons per operation", () => {
    let compared = 0
    const index = new OrderedIndex<number, Item>((item) => item.key, (left, right) => (compared++, left - right))
    for (const key of scattered) index.add({ key })
    // Only a read flushes the last buffered items.
    assert.deepStrictEqual(index.first, { key: 0 })
    compared = 0
    for (const key of [0, 9_999, count - 1]) {
      index.remove(key)
      index.add({ key })
      index.from(key).next()
    }
    // log2 of 20,000 is 14.3; a removal compares once more for the key itself, and nodes round up.
    assert.isAtMost(compared / 9, 20)
  })

  it.each([["overall", 1], ["within several prefixes", 4]])(
    "an insertion costs few comparisons per tree level when keys ascend %s",
    (_, runs) => {
      let compared = 0
      const index = new OrderedIndex<number, Item>((item) => item.key, (left, right) => (compared++, left - right))
      for (let at = 0; at < count; at++) index.add({ key: (at % runs) * count + at })
      // A run that is not at the end of its level needs a binary search there: up to six more comparisons.
      assert.isAtMost(compared / count, runs === 1 ? 3 : 3 + 2 * 6)
      assert.lengthOf(keysFrom(index, 0), count)
    }
  )
})
