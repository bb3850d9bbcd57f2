/**
 * `npm run test:mutants [-- WORD]` injects each bug of the catalog, or those with the word in their name or file, and
 * requires the simulator to detect it within two minutes. It prints the seed and time for each mutant, and fails if any
 * survives.
 */
import { availableParallelism } from "node:os"
import { usageError } from "../CommandLine.ts"
import { mutants } from "./catalogue/all.ts"
import { runMutants } from "./runner.ts"

const millisMax = 120_000
const word = process.argv[2] ?? ""
const wanted = mutants.filter(({ file, name }) => name.includes(word) || file.includes(word))
if (wanted.length === 0) {
  usageError("npm run test:mutants [-- WORD]", `no mutant has ${word} in its name or file`)
}

let survivors = 0
let slowest = 0
console.log(`${"seed".padStart(6)} ${"seconds".padStart(8)}  mutant`)
await runMutants(wanted, {
  millisMax,
  width: Math.min(availableParallelism(), 2),
  ended: ({ found, millis, mutant }) => {
    if (found === null) survivors += 1
    slowest = Math.max(slowest, millis)
    const seconds = (millis / 1000).toFixed(1)
    console.log(`${String(found?.seed ?? "none").padStart(6)} ${seconds.padStart(8)}  ${mutant.name} (${mutant.file})`)
    if (process.env["HOLDFAST_VERBOSE"] !== undefined) console.log(`                 ${found?.message ?? "survived"}`)
  }
})
const found = wanted.length - survivors
console.log(`${found} of ${wanted.length} mutants detected, the slowest after ${(slowest / 1000).toFixed(1)} s`)
if (survivors > 0) process.exitCode = 1
