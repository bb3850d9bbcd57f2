/** Tests a sample of an area's mutants. */
import { Array, Effect, Order } from "effect"
import { hash } from "node:crypto"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import type { Area, Equivalent, Mutant } from "./Area.ts"

const sourceOf = ({ file, line }: Mutant): string =>
  readFileSync(join(import.meta.dirname, "../../..", file), "utf8").split("\n")[line - 1]?.trim() ?? ""

const matches = ({ change, file, source }: Equivalent, mutant: Mutant): boolean =>
  mutant.change === change && mutant.file.endsWith(file) && sourceOf(mutant).includes(source)

/** The rank omits the line number, so that an edit elsewhere in the code does not select a different sample. */
const rankOf = (seed: number, mutant: Mutant): string =>
  hash("sha256", [seed, mutant.file, sourceOf(mutant), mutant.change].join("\n"))

/** Draws mutants until `size` of them were detected or have survived. Prints each survivor immediately. */
export const testSample = Effect.fnUntraced(function*(area: Area, seed: number, size: number) {
  const mutants = yield* area.mutants
  const counts = { detected: 0, survived: 0, equivalent: 0, invalid: 0 }
  for (const mutant of Array.sortWith(mutants, (each) => rankOf(seed, each), Order.String)) {
    if (counts.detected + counts.survived === size) break
    const outcome = area.equivalents.some((entry) => matches(entry, mutant)) ? "equivalent" : yield* mutant.test
    counts[outcome]++
    if (outcome !== "survived") continue
    process.stdout.write(`survived: ${mutant.file}:${mutant.line}: ${sourceOf(mutant)}\n  ${mutant.change}\n`)
  }
  const outdated = area.equivalents.filter((entry) => mutants.filter((mutant) => matches(entry, mutant)).length !== 1)
  return { ...counts, generated: mutants.length, outdated }
})
