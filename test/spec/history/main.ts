/**
 * `npm run check -- history FILE…` checks that recorded histories are linearizable, and prints the conflicting
 * operations of any that is not. It exits with 1 for a violation, and with 2 if a history is unreadable or undecided.
 */
import { readFileSync } from "node:fs"
import { optionsOf, usageError } from "../../../scripts/CommandLine.ts"
import { check } from "./Check.ts"
import { parseHistory } from "./Operation.ts"
import { formatVerdict } from "./Report.ts"

const usage = "npm run check -- history [--lease-ms MILLIS] FILE…"

const { positionals, values } = optionsOf(usage, {
  allowPositionals: true,
  options: { "lease-ms": { type: "string" } }
})
const leaseMs = values["lease-ms"] === undefined ? undefined : Number(values["lease-ms"])

const worst = (code: number): void => {
  process.exitCode = Math.max(Number(process.exitCode ?? 0), code)
}

const checkFile = (file: string): void => {
  try {
    const verdict = check(parseHistory(readFileSync(file, "utf8")), { leaseMs })
    console.log(`${file}: ${formatVerdict(verdict)}`)
    if (verdict.undecided.length > 0) worst(2)
    if (verdict.faults.length > 0) worst(1)
  } catch (error) {
    console.error(`${file}: ${error instanceof Error ? error.message : String(error)}`)
    worst(2)
  }
}

if (positionals.length === 0 || Number.isNaN(leaseMs)) usageError(usage)
positionals.forEach(checkFile)
