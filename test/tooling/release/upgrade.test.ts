/**
 * Tests the invariants that the upgrade check verifies over the reports of its programs.
 */
import { assert, describe, it } from "@effect/vitest"
import { type Fact, faultsIn } from "../../system/upgrade/Fact.ts"

const fact = (at: number, program: string, did: Fact["did"], token: number, lock = "busy"): Fact => ({
  at,
  program,
  did,
  lock,
  token
})

const valid = [
  fact(1, "old", "granted", 1),
  fact(2, "old", "granted", 2, "other"),
  fact(3, "old", "releasing", 1),
  fact(4, "new", "granted", 3),
  fact(5, "new", "releasing", 3)
]

describe("faultsIn", () => {
  it("faultsIn finds no fault when each lock passes from one holder to the next", () => {
    assert.deepStrictEqual(faultsIn(valid.toReversed()), [])
  })

  it("faultsIn finds a lock with two holders at once", () => {
    assert.deepStrictEqual(
      faultsIn([...valid, fact(4.5, "old", "granted", 4)]),
      ["old granted busy with token 4, while new held it with 3"]
    )
  })

  it("faultsIn finds a token that does not increase", () => {
    assert.deepStrictEqual(faultsIn([...valid, fact(6, "old", "granted", 3)]), [
      "old granted busy with token 3, after 3"
    ])
  })

  it("faultsIn finds a lost lock and a rejected request", () => {
    const rejected: Fact = { at: 7, program: "new", did: "rejected", lock: "busy", detail: "NoLeader" }
    assert.deepStrictEqual(
      faultsIn([...valid, fact(6, "old", "lost", 2, "other"), rejected]),
      ["old lost other with token 2", "new rejected busy NoLeader"]
    )
  })
})
