/** A few seeds of the load simulation. `npm run check -- load` runs 500. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { runLoad } from "./load/LoadRun.ts"
import { capacity, drawScenario } from "./load/LoadScenario.ts"
import { scaled, unlimited, violationsOf } from "./load/Properties.ts"
import { toleratedAmong } from "./load/ViolationRate.ts"

const timeoutMillis = 120_000

const regressions = [799_146_170, 799_146_171, 910_000_271, 910_000_293, 920_000_948, 930_000_743]

for (const seed of [7, 11, 29, 157, 313, 361, 424, 24, 36, ...regressions]) {
  const scenario = drawScenario(seed)
  const { bottleneck, latency, load } = scenario
  it.live(
    `seed ${seed} (${load}, ${latency.kind} syncs, limited by the ${bottleneck}) has the three properties`,
    () => Effect.map(violationsOf(scenario), (found) => assert.deepStrictEqual(found, { bugs: [], statistical: [] })),
    timeoutMillis
  )
}

it.live(
  "the renewals of a growing fleet stay below the capacity after a leadership transfer",
  () =>
    Effect.gen(function*() {
      const fleet = { clients: 4, isSpread: false, resends: true, utilization: 1.01, loadMillis: 20_000 }
      const scenario = { ...drawScenario(33), ...fleet, transferAtMillis: 12_000 }
      const { bystanderCalls, calls, elections } = yield* runLoad(scenario, scaled)
      const failures = [...calls, ...bystanderCalls].filter(({ failure }) => failure !== null)
      assert.deepStrictEqual([elections, failures], [1, []])
      const lastPeriod = calls.filter(({ atMillis }) => atMillis > calls.at(-1)!.atMillis - scenario.renewalMillis)
      const utilization = lastPeriod.length / scenario.renewalMillis * 1_000 / capacity
      assert.approximately(utilization, 0.75, 0.25)
    }),
  timeoutMillis
)

it.live(
  "control: a window that cannot grow is visible below the capacity",
  () =>
    Effect.map(
      violationsOf(drawScenario(5), { ...scaled, max: scaled.initial }),
      (found) => assert.isNotEmpty(found.statistical)
    ),
  timeoutMillis
)

it.live(
  "control: with the delay limit at its maximum, a burst causes an election",
  () =>
    Effect.map(
      violationsOf(drawScenario(210), { ...scaled, initial: scaled.max }),
      (found) => assert.match(found.statistical.join(), /elections/)
    ),
  timeoutMillis
)

it.live(
  "control: without a window, an overload harms bystanders",
  () => Effect.map(violationsOf(drawScenario(36), unlimited), (found) => assert.match(found.bugs.join(), /bystanders/)),
  timeoutMillis
)

it.each([[250, 5], [2_000, 13]])("a run of %d seeds tolerates %d with a statistical violation", (seeds, tolerated) => {
  assert.strictEqual(toleratedAmong(seeds), tolerated)
})
