/**
 * Lock history: who held each lock, at what wall-clock time, and how the hold ended. It is bounded and replicated.
 */
import { assert, describe, it } from "@effect/vitest"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { perLockMax } from "../../../src/lock/LockHistory.ts"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import { acquire, name, open, release, token } from "../support/commands.ts"

const noon = 1_800_000_000_000

/** A table with the given history limit, whose wall clock differs from its replicated clock. */
const withHistoryLimit = (historyMax: number) => {
  const table = makeLockTable()
  const at = (time: number, wall: number, ...commands: ReadonlyArray<LockCommand>) =>
    table.apply(time, commands, { wallMillis: noon + wall, historyMax })
  at(0, 0, open("ann", 90_000), open("bob", 90_000))
  return { table, at, of: (lock: string) => table.history(name(lock), table.time) }
}

/** Acquires and releases the lock. */
const cycle = (lock: string, token: number) => [acquire("a", "ann", { lock }), release("r", "ann", token, { lock })]

describe("The history of a lock", () => {
  it("a lock's history lists current and past holders with their times, most recent first", () => {
    const { at, of } = withHistoryLimit(10)
    at(100, 5_000, acquire("a", "ann", { owner: "o" }))
    at(300, 5_900, release("r", "ann", 1), acquire("b", "bob", { maxHoldMs: 50 }))
    at(400, 6_000, acquire("c", "ann", { mode: "shared" }))
    assert.deepStrictEqual(of("l"), {
      present: [{ token: token(3), label: "ann", owner: "", mode: "shared", grantedWall: noon + 6_000, heldMs: 0 }],
      past: [
        {
          token: token(2),
          label: "bob",
          owner: "",
          mode: "exclusive",
          grantedWall: noon + 5_900,
          endedWall: noon + 6_000,
          heldMs: 100,
          reason: "max-hold"
        },
        {
          token: token(1),
          label: "ann",
          owner: "o",
          mode: "exclusive",
          grantedWall: noon + 5_000,
          endedWall: noon + 5_900,
          heldMs: 200,
          reason: "released"
        }
      ]
    })
  })

  it("an idle lock keeps its history, and a lock that was never held has none", () => {
    const { at, of } = withHistoryLimit(10)
    at(1, 1, ...cycle("l", 1))
    assert.deepStrictEqual([of("l").present.length, of("l").past.length], [0, 1])
    assert.deepStrictEqual(of("other"), { present: [], past: [] })
  })
})

describe("The history limit", () => {
  it("the history limit applies per lock, so a busy lock does not evict other histories", () => {
    const { at, of } = withHistoryLimit(1_000)
    at(1, 1, ...cycle("quiet", 1))
    for (let token = 2; token < 102; token++) at(token, token, ...cycle("busy", token))
    assert.strictEqual(of("busy").past.length, perLockMax)
    assert.deepStrictEqual([of("busy").past[0]?.token, of("busy").past.at(-1)?.token], [101, 102 - perLockMax])
    assert.strictEqual(of("quiet").past.length, 1)
  })

  it("the history limit evicts the lock whose last grant ended longest ago", () => {
    const { at, of } = withHistoryLimit(3)
    at(1, 1, ...cycle("a", 1), ...cycle("b", 2), ...cycle("c", 3), ...cycle("a", 4))
    assert.deepStrictEqual(["a", "b", "c"].map((lock) => of(lock).past.length), [2, 0, 1])
  })

  it("the history limit follows the value in the latest log entry that has one", () => {
    const { of, table } = withHistoryLimit(10)
    const applyWithLimit = (historyMax: number, ...commands: ReadonlyArray<LockCommand>) =>
      table.apply(1, commands, { wallMillis: noon, historyMax })
    applyWithLimit(10, ...cycle("a", 1), ...cycle("b", 2))
    applyWithLimit(1)
    assert.deepStrictEqual(["a", "b"].map((lock) => of(lock).past.length), [0, 1])
    // An entry of an older release has no note, and leaves the limit unchanged.
    table.apply(2, cycle("c", 3))
    assert.deepStrictEqual(["b", "c"].map((lock) => of(lock).past.length), [0, 1])
  })

  it("no history is kept until a log entry sets the history limit", () => {
    const table = makeLockTable()
    table.apply(1, [open("ann", 90_000), ...cycle("l", 1)])
    assert.deepStrictEqual(table.history(name("l"), 1), { present: [], past: [] })
  })
})
