/**
 * Tests the history checker. It must accept every history that a correct service can produce, reject all others, and
 * report a small set of contradictory operations.
 */
import { assert, describe, it } from "@effect/vitest"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { outputSync, runSync } from "../support/Process.ts"
import { check } from "./history/Check.ts"
import { ignored } from "./history/MinimalConflict.ts"
import { type Operation, parseHistory } from "./history/Operation.ts"
import { hasOrder } from "./support/ExhaustiveSearch.ts"
import { randomHistory } from "./support/RandomHistory.ts"
import { recorded } from "./support/RecordedHistory.ts"

const root = join(import.meta.dirname, "../..")
const folder = join(import.meta.dirname, "history")
const examples = (kind: string) => readdirSync(join(folder, kind)).map((file) => join(kind, file))
const read = (file: string) => parseHistory(readFileSync(join(folder, file), "utf8"))

describe("Linearizable histories", () => {
  it.each(examples("good"))("the checker accepts %s", (file) => {
    assert.deepStrictEqual(check(read(file)).faults, [])
  })

  it.each([1, 2, 3, 4])("the checker accepts a history recorded from the specification, seed %i", (seed) => {
    const history = recorded({ seed, operations: 2_000, clients: 8, locks: 2, lost: seed % 2 === 0 ? 0.02 : 0 })
    const { faults, grants, undecided } = check(history)
    assert.deepStrictEqual(faults, [])
    assert.deepStrictEqual(undecided, [])
    assert.isAbove(grants, 200)
    for (const result of ["ok", "held", "not_holder", "fail"]) {
      assert.isAbove(history.filter((one) => one.result === result).length, 5, result)
    }
  })
})

describe("Non-linearizable histories", () => {
  it.each(examples("bad"))("the checker rejects %s", (file) => {
    const { faults } = check(read(file))
    assert.isAbove(faults.length, 0)
    for (const { operations } of faults) assert.isAtMost(operations.length, 3)
  })

  const history = recorded({ seed: 5, operations: 2_000, clients: 8, locks: 2, lost: 0.01 })
  const held = history.filter(({ end, op, result, token }) =>
    op === "acquire" && result === "ok" &&
    history.some((one) => one.op === "release" && one.result === "ok" && one.token === token && one.start > end + 10)
  )
  const injected: ReadonlyArray<readonly [string, (grant: Operation) => Operation]> = [
    ["a second grant", (grant) => ({ ...grant, owner: "other", token: grant.token! + 0.5 })],
    ["a read that shows a held lock as free", (grant) => ({ ...grant, op: "get", token: null })],
    ["a read of another holder", (grant) => ({ ...grant, op: "get", token: grant.token! - 1 })],
    ["a wrongly rejected renewal", (grant) => ({ ...grant, op: "renew", result: "not_holder" })],
    ["a successful release by a non-holder", (grant) => ({ ...grant, op: "release", owner: "other" })]
  ]

  it.each(injected)("the checker rejects and identifies %s among 2,000 operations", (_, inject) => {
    const grant = held[Math.floor(held.length / 2)]!
    const bad = inject({ ...grant, client: "injected", start: grant.end + 1, end: grant.end + 2 })
    const { faults } = check([...history, bad])
    assert.deepStrictEqual(faults.filter(({ rule }) => rule === "no order").map(({ lock }) => lock), [grant.name])
    for (const { operations } of faults) {
      assert.include(operations, bad)
      assert.isAtMost(operations.length, 3)
    }
  })
})

describe("the checker and an exhaustive search", () => {
  it("the checker agrees with an exhaustive search on short random histories", () => {
    const seeds = Array.from({ length: 2_000 }, (_, seed) => seed)
    const withOrder = seeds.filter((seed) => {
      const history = randomHistory(seed)
      const { faults } = check(history)
      const fault = faults.find(({ rule }) => rule === "no order")
      assert.strictEqual(fault === undefined, hasOrder(history), `seed ${seed}`)
      if (fault === undefined) return true
      // The reported operations have no valid order, regardless of the other operations' outcomes.
      const reduced = history.flatMap((one) => fault.operations.includes(one) ? one : ignored(one))
      assert.isFalse(hasOrder(reduced), `seed ${seed}`)
      return false
    })
    assert.isAbove(withOrder.length, 600)
    assert.isBelow(withOrder.length, 1_400)
  })
})

describe("parseHistory", () => {
  const line = { client: "c", op: "acquire", name: "a", owner: "o", token: 1, result: "ok", start: 1, end: 2 }
  it.each([
    ["invalid JSON", "{", /^line 1: /],
    ["a value that is not an object", "7", /^line 1: is not an object/],
    ["an unknown op", { ...line, op: "steal" }, /^line 1: op is "steal", not acquire, release, renew or get$/],
    [
      "an unknown result",
      { ...line, result: "yes" },
      /^line 1: result of acquire is "yes", not ok, held, fail, unknown$/
    ],
    ["a result that its op cannot have", { ...line, op: "get", result: "held" }, /^line 1: result of get is "held"/],
    ["no start", { ...line, start: undefined }, /^line 1: start is missing, not a non-negative number$/],
    ["an end before its start", { ...line, end: 0 }, /^line 1: end 0 is before start 1$/],
    ["a grant without a token", { ...line, token: null }, /^line 1: a successful acquire must have a token$/],
    ["a non-numeric lease", { ...line, leaseMs: "long" }, /^line 1: leaseMs is "long", not a non-negative number$/]
  ])("parseHistory rejects a line with %s", (_, bad, message) => {
    assert.throws(() => parseHistory(typeof bad === "string" ? bad : JSON.stringify(bad)), message)
  })

  it("parseHistory reports the number of an invalid line", () => {
    assert.throws(() => parseHistory(`${JSON.stringify(line)}\n\n{"op":"get"}\n`), /^line 3: /)
  })
})

describe("npm run check -- history", () => {
  const main = join(root, "test/spec/history/main.ts")
  it("the command explains a violation and exits with 1", () => {
    const file = join(folder, "bad/lost-wakeup.jsonl")
    const { status, stdout } = runSync(process.execPath, [main, file])
    assert.strictEqual(status, 1)
    assert.match(stdout, /\n +1\. .* acquire by o2, waiting 500 ms: held\n +2\. .* release by o1: ok with token 1\n/)
    assert.match(stdout, /\n +No operation can follow 2: the lock is free, and the last token was 1\.\n/)
  })

  it("the command reports a linearizable history and exits with 0", () => {
    const file = join(folder, "good/sequential-holders.jsonl")
    const stdout = outputSync(process.execPath, [main, file])
    assert.match(stdout, /: 4 operations on 1 lock: 2 grants, 0 of unknown outcome\nlinearizable\n$/)
  })

  it("the checker applies a default lease to operations that have none", () => {
    const history = [
      { client: "c", op: "acquire", name: "a", owner: "o", token: 1, result: "ok", start: 0, end: 1 },
      { client: "d", op: "acquire", name: "a", owner: "p", token: 2, result: "ok", start: 2e9, end: 2e9 + 1 }
    ] as const
    assert.strictEqual(check(history).faults.length, 1)
    assert.deepStrictEqual(check(history, { leaseMs: 1_000 }).faults, [])
  })
})
