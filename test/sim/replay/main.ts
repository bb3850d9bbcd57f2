/**
 * `npm run sim:replay -- --seed N [--harness NAME] [--shrink] [--keep NAME] [--mutant WORD]` prints the run of one
 * seed as a timeline. `--shrink` first minimizes a failing scenario, `--keep` stores the scenario as a regression test,
 * and `--mutant` injects the bug whose name contains the word.
 */
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { styleText } from "node:util"
import { optionsOf, usageError } from "../../../scripts/CommandLine.ts"
import type { Scenario } from "../../../src/sim/Scenario.ts"
import { isHarness } from "../Chunk.ts"
import { mutants } from "../mutants/catalogue/all.ts"
import { inject } from "../mutants/inject.ts"

const usage = "npm run sim:replay -- --seed N [--harness core|node|slow-node|divergence|corruption] " +
  "[--shrink] [--keep NAME] [--mutant WORD]"

const { values } = optionsOf(usage, {
  options: {
    seed: { type: "string" },
    harness: { type: "string", default: "core" },
    shrink: { type: "boolean", default: false },
    keep: { type: "string" },
    mutant: { type: "string" }
  }
})
const seed = Number(values.seed)
const { harness } = values
if (!Number.isSafeInteger(seed) || !isHarness(harness)) usageError(usage)
const hasOwnFaults = harness !== "core" && harness !== "node"
if (hasOwnFaults && (values.shrink || values.keep !== undefined)) {
  usageError(usage, `a ${harness} run has no fault schedule to shrink or keep`)
}
if (values.mutant !== undefined) {
  const [mutant, another] = mutants.filter(({ name }) => name.includes(values.mutant!))
  if (mutant === undefined || another !== undefined) {
    usageError(usage, `${values.mutant} must occur in the name of exactly one mutant`)
  }
  inject(mutant)
}

// These modules are imported after the bug is injected, so that they load the mutated source.
const { run } = await import("./Harness.ts")
const { draw } = await import("../../../src/sim/Scenario.ts")
const { shrink } = await import("../Shrink.ts")
const { Timeline } = await import("../../../src/sim/TimelinePrinter.ts")

/** The limit of shrink attempts. A run of the node harness takes about a second. */
const triesMax = harness === "core" ? 400 : 120

const ruleOf = (one: Scenario) => Effect.map(Effect.promise(() => run(harness, one)), (broken) => broken?.rule ?? null)
const drawn = draw(seed)
const scenario = values.shrink
  ? await Effect.runPromise(shrink(drawn, ruleOf, triesMax))
  : drawn
const { faults, ...rest } = scenario
if (!hasOwnFaults) { for (const part of [rest, ...faults]) console.log(JSON.stringify(part)) }

const paint = process.stdout.isTTY ? styleText : (_: unknown, text: string): string => text
const timeline = new Timeline(
  hasOwnFaults ? 3 : scenario.voters + scenario.learners + scenario.spares,
  paint as ConstructorParameters<typeof Timeline>[1],
  (line) => console.log(line),
  true
)
timeline.head()
const violation = await run(harness, scenario, (...event) => timeline.note(...event))
if (violation === null) console.log("no invariant was violated")
else {
  timeline.note(violation.atMillis, "violation", violation.rule, undefined)
  process.exitCode = 1
}

if (values.keep !== undefined) {
  const file = join(import.meta.dirname, "../regressions", harness, `${values.keep}.json`)
  writeFileSync(file, `${JSON.stringify(scenario, null, 2)}\n`)
  console.log(`saved as ${file}`)
}
