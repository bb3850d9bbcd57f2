/**
 * Tests that a leader detects a duplicate of a forwarded request, however often and however late it arrives.
 */
import { assert, describe, it } from "@effect/vitest"
import { RequestDedup } from "../../../src/node/requests/RequestDedup.ts"

const added = (dedup: RequestDedup, ...requests: ReadonlyArray<string>) => requests.map((request) => dedup.add(request))

describe("A forwarded request", () => {
  it("RequestDedup accepts each request ID exactly once, in any order of arrival", () => {
    const dedup = new RequestDedup()
    const shuffled = [5, 1, 3, 2, 4, 31, 32, 33, 64, 0].map((count) => `n1/boot/${count}`)
    assert.deepStrictEqual(added(dedup, ...shuffled), shuffled.map(() => true))
    assert.deepStrictEqual(added(dedup, ...shuffled.toReversed()), shuffled.map(() => false))
  })

  it("RequestDedup distinguishes nodes and processes, and forgets all IDs when it is cleared", () => {
    const dedup = new RequestDedup()
    assert.deepStrictEqual(added(dedup, "n1/boot/1", "n2/boot/1", "n1/later/1", "n1/boot/1"), [
      true,
      true,
      true,
      false
    ])
    dedup.clear()
    assert.isTrue(dedup.add("n1/boot/1"))
  })

  it("RequestDedup treats an ID that is over a million requests old as a duplicate", () => {
    const dedup = new RequestDedup()
    const size = 1 << 20
    assert.deepStrictEqual(added(dedup, "n/b/1", "n/b/2", `n/b/${size + 1}`), [true, true, true])
    assert.deepStrictEqual(added(dedup, "n/b/1", "n/b/2", "n/b/3", "n/b/3"), [false, false, true, false])
    assert.isTrue(dedup.add(`n/b/${9 * size}`))
    assert.deepStrictEqual(added(dedup, `n/b/${8 * size}`, `n/b/${8 * size + 1}`), [false, true])
  })

  it("RequestDedup always accepts an ID that has no sequence number", () => {
    assert.deepStrictEqual(added(new RequestDedup(), "a", "a", "a/b", "a/b", "n/b/-1", "n/b/-1"), Array(6).fill(true))
  })
})
