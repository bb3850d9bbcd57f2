/** A few seeds of the load simulation. `npm run check -- load` runs 500. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { drawScenario } from "./load/LoadScenario.ts"
import { scaled, unlimited, violationsOf } from "./load/Properties.ts"

const timeoutMillis = 120_000

for (const seed of [7, 11, 29, 157, 313, 361, 424, 24, 36]) {
  const scenario = drawScenario(seed)
  const { bottleneck, latency, load } = scenario
  it.live(
    `seed ${seed} (${load}, ${latency.kind} syncs, limited by the ${bottleneck}) has the three properties`,
    () => Effect.map(violationsOf(scenario), (violations) => assert.deepStrictEqual(violations, [])),
    timeoutMillis
  )
}

it.live(
  "control: a window that cannot grow is visible below the capacity",
  () => Effect.map(violationsOf(drawScenario(5), { ...scaled, max: scaled.initial }), assert.isNotEmpty),
  timeoutMillis
)

it.live(
  "control: with the delay limit at its maximum, a burst causes an election",
  () =>
    Effect.map(
      violationsOf(drawScenario(165), { ...scaled, initial: scaled.max }),
      (found) => assert.match(found.join(), /elections/)
    ),
  timeoutMillis
)

it.live(
  "control: without a window, an overload harms bystanders",
  () => Effect.map(violationsOf(drawScenario(36), unlimited), (found) => assert.match(found.join(), /bystanders/)),
  timeoutMillis
)
