/**
 * Writes the vectors in `clients/partition-vectors`, which the Python, Go and Java clients check. `vitest -u` updates
 * them, but the assignments must never change, because workers of different releases cooperate.
 *
 * - A line of `assignments.jsonl` has the arguments of `assign`, and `owners`: for each partition, the index of its
 *   worker in `workers`.
 * - A line of `planner.jsonl` is one call of a planner: the method in `call`, its arguments by name, its `result` if it
 *   has one, and the `warnings` that it logs, if any. The call `new` replaces the planner.
 */
import { assert, expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { assign } from "../../../src/client/partitions/Assignment.ts"
import { type Member, type Outcome, Planner } from "../../../src/client/partitions/Planner.ts"

const expectFile = (name: string, lines: ReadonlyArray<object>) =>
  expect(lines.map((line) => `${JSON.stringify(line)}\n`).join(""))
    .toMatchFileSnapshot(`../../../clients/partition-vectors/${name}.jsonl`)

const tokens = (length: number) => Array.from({ length }, (_, index) => 1 + index * index + 7 * index)

it("the assignments equal the shared vectors", () => {
  const cases: ReadonlyArray<[count: number, workers: Array<number>, suspended: Array<number>]> = [
    [1, [1], []],
    [2, tokens(5), []],
    [2, tokens(5), [1, 9, 19]],
    [7, tokens(3), []],
    [7, tokens(3), [9]],
    [7, tokens(3), tokens(3)],
    [7, tokens(3), [1_000]],
    [25, tokens(10), [19]],
    [64, [5, 2 ** 31 + 1, 2 ** 32 + 5, 1_799_417_743_216_001, Number.MAX_SAFE_INTEGER], [2 ** 31 + 1]],
    [256, tokens(12), []],
    [256, tokens(12), [1, 31, 45]],
    [4_096, tokens(100), [9]]
  ]
  return expectFile(
    "assignments",
    cases.map(([count, workers, suspended]) => {
      const owners = assign(count, workers, new Set(suspended)).map((owner) => workers.indexOf(owner))
      return { count, workers, suspended, owners }
    })
  )
})

/** Records a planner's calls. */
const record = (lines: Array<object>, count: number) => {
  const warnings: Array<string> = []
  const planner = new Planner("orders", count, 10_000, (warning) => warnings.push(warning))
  const log = <A>(call: string, fields: object, result: A): A => {
    lines.push({ call, ...fields, result, warnings: warnings.length === 0 ? undefined : warnings.splice(0) })
    return result
  }
  log("new", { name: "orders", count, ttlMillis: 10_000 }, undefined)
  return {
    needsRead: (event: string, token: number) => log("needsRead", { event, token }, planner.needsRead(event, token)),
    observe: (holders: Array<Member>, now: number) => log("observe", { holders, now }, planner.observe(holders, now)),
    setToken: (token: number | null) => log("setToken", { token }, planner.setToken(token)),
    started: (partition: number, now: number) => log("started", { partition, now }, planner.started(partition, now)),
    ended: (partition: number, outcome: Outcome, now: number) =>
      log("ended", { partition, outcome, now }, planner.ended(partition, outcome, now)),
    plan: (now: number) => log("plan", { now }, planner.plan(now))
  }
}

const member = (token: number, count: number): Member => ({ token, value: `partitions=${count}` })
const suspension = (of: number): Member => ({ token: 100 + of, value: `suspended=${of}` })

const joins = (lines: Array<object>) => {
  for (const later of [[member(1, 4)], [member(2, 4)]]) {
    const planner = record(lines, 4)
    planner.plan(20_000)
    planner.observe([member(1, 4), { token: 3 }, { token: 4, value: "partitions=x" }], 20_000)
    planner.plan(20_000)
    for (const event of ["granted", "released", "expired", "gap", "at"]) {
      for (const token of [3, 5]) planner.needsRead(event, token)
    }
    planner.observe(later, 25_000)
    for (const now of [29_999, 30_000]) planner.plan(now)
    planner.setToken(7)
    planner.plan(30_000)
    const views = [
      [member(7, 4), { token: 2, value: "partitions=4 zone=a" }, { token: 1, value: "partitions=8x" }],
      [member(7, 4), member(8, 6)],
      [member(7, 4), member(8, 6), member(9, 4)],
      [member(7, 4), member(2, 6)],
      [member(7, 4)]
    ]
    for (const holders of views) {
      planner.observe(holders, 31_000)
      planner.plan(31_000)
    }
    planner.setToken(null)
    planner.plan(32_000)
  }
}

/** One partition fails until every backoff has reached its limit, and again after each kind of reset. */
const backoffs = (lines: Array<object>) => {
  const planner = record(lines, 1)
  let now = 0
  const run = (millis: number, outcome: Outcome) => {
    planner.started(0, now)
    const delay = planner.ended(0, outcome, now += millis)
    now = planner.plan(now).wakeAt ?? now + delay
    planner.plan(now - 1)
    planner.plan(now)
  }
  planner.setToken(1)
  planner.observe([member(1, 1)], now)
  planner.ended(0, "failed", now)
  for (let failure = 0; failure < 8; failure++) run(10, "failed")
  run(10, "stopped")
  for (const millis of [59_999, 60_000, 10, 10]) run(millis, "failed")
  for (const millis of [599_000, 600_000]) {
    run(millis - 10_000, "returned")
    for (const step of [1_000, 1_000, 4_000]) run(step, "failed")
  }
}

/** Three partitions of one worker fail and recover at random, while it and another worker are suspended or not. */
const randomFailures = (lines: Array<object>, random: Random.Random) => {
  const pick = <A>(...all: Array<A>): A => all[Math.floor(random.nextDoubleUnsafe() * all.length)]!
  const planner = record(lines, 3)
  const running = new Set<number>()
  planner.setToken(1)
  planner.observe([member(1, 3), member(2, 3)], 0)
  for (let step = 0, now = 0; step < 300; step++, now += pick(0, 1, 100, 500, 1_000)) {
    const plan = planner.plan(now)
    const partition = pick(0, 1, 2)
    if (pick(0, 1, 2, 3) === 0) {
      const own = plan.suspension === null ? pick([], [], [suspension(1)]) : [suspension(1)]
      planner.observe([member(1, 3), member(2, 3), ...own, ...pick([], [suspension(2)], [suspension(2)])], now)
    } else if (running.delete(partition)) {
      planner.ended(partition, pick<Outcome>(...Array(14).fill("failed"), "stopped", "returned"), now)
    } else if (plan.share.includes(partition)) {
      running.add(partition)
      planner.started(partition, now)
    }
  }
}

/** One partition fails while the other has run just as long as counts as failing, or a millisecond longer. */
const recoveries = (lines: Array<object>) => {
  for (const [lastRunMillis, runMillis] of [[100, 1_200], [100, 1_201], [60_000, 1_001]] as const) {
    const planner = record(lines, 2)
    planner.setToken(1)
    planner.observe([member(1, 2)], 0)
    planner.started(0, 0)
    planner.ended(0, "failed", lastRunMillis)
    planner.started(0, 61_000)
    for (const now of [61_000, 61_001, 61_000 + runMillis]) {
      planner.started(1, now)
      planner.ended(1, "failed", now)
    }
    for (const others of [[member(2, 2), suspension(2)], [member(2, 2)]]) {
      planner.observe([member(1, 2), suspension(1), ...others], 63_000)
      planner.plan(63_000)
    }
  }
}

it("the planner's decisions equal the shared vectors", () => {
  const lines: Array<object> = []
  for (const scenario of [joins, backoffs, recoveries]) scenario(lines)
  randomFailures(lines, Effect.runSync(Random.withSeed(Effect.service(Random.Random), "partitions")))
  assert.isAbove(lines.filter((line) => JSON.stringify(line).includes("gives them up")).length, 10)
  return expectFile("planner", lines)
})
