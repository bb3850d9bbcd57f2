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
import { Violation } from "../../../src/sim/Violation.ts"
import { isHarness } from "../Chunk.ts"
import { mutants } from "../mutants/catalogue/all.ts"
import { inject } from "../mutants/inject.ts"

const usage = "npm run sim:replay -- --seed N [--harness NAME] [--shrink] [--keep NAME] [--mutant WORD]"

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
if (harness.endsWith("-liveness") && (values.shrink || values.keep !== undefined)) {
  usageError(usage, "the liveness mode supports neither --shrink nor --keep")
}
if (values.mutant !== undefined) {
  const [mutant, another] = mutants.filter(({ name }) => name.includes(values.mutant!))
  if (mutant === undefined || another !== undefined) {
    usageError(usage, `${values.mutant} must occur in the name of exactly one mutant`)
  }
  inject(mutant)
}

// These modules are imported after the bug is injected, so that they load the mutated source.
const { drawScenario, run } = await import("../Harness.ts")
const { shrink } = await import("../Shrink.ts")
const { Timeline } = await import("../../../src/sim/TimelinePrinter.ts")

/** The limit of shrink attempts. A run of the node harness takes about a second. */
const triesMax = harness === "core" ? 400 : 120

const violationOf = (...parameters: Parameters<typeof run>): Promise<Violation | null> =>
  run(...parameters).then(() => null, (error) => error instanceof Violation ? error : Promise.reject(error))

const drawn = drawScenario(harness, seed)
const ruleOf = (one: typeof drawn) => Effect.promise(async () => (await violationOf(one))?.rule ?? null)
const scenario = values.shrink
  ? await Effect.runPromise(shrink(drawn, ruleOf, triesMax))
  : drawn
const { faults, ...rest } = scenario
for (const part of [rest, ...faults]) console.log(JSON.stringify(part))

const paint = process.stdout.isTTY ? styleText : (_: unknown, text: string): string => text
const timeline = new Timeline(
  scenario.voters + scenario.learners + scenario.spares,
  paint as ConstructorParameters<typeof Timeline>[1],
  (line) => console.log(line),
  true
)
timeline.head()
const violation = await violationOf(
  scenario,
  (now) => ({ isEnabled: true, note: (kind, text, node) => timeline.note(now(), kind, text, node) })
)
if (violation === null) console.log("no invariant was violated")
else {
  timeline.note(violation.atMillis, "violation", violation.rule, undefined)
  process.exitCode = 1
}

if (values.keep !== undefined) {
  const file = join(import.meta.dirname, "../regressions", harness === "core" ? "core" : "node", `${values.keep}.json`)
  writeFileSync(file, `${JSON.stringify(scenario, null, 2)}\n`)
  console.log(`saved as ${file}`)
}
