/**
 * `main.ts SUITE [TEXT…] [OPTION…]` runs one folder of system tests with Vitest, which accepts no custom options.
 * `TEXT` or `--only TEXT` selects the tests whose titles contain the text. The exit code is 77 if no test ran.
 */
import { RegExp } from "effect"
import { startVitest } from "vitest/node"
import { optionsOf, usageError } from "../../scripts/CommandLine.ts"
import { common, type Option, optionsVariable, type Suite, suites } from "./Options.ts"

const [suite = "", ...args] = process.argv.slice(2)
if (!Object.hasOwn(suites, suite)) usageError(`node test/system/main.ts ${Object.keys(suites).join("|")} …`)

const options: Readonly<Record<string, Option>> = suites[suite as Suite]
const flags = Object.entries({ ...options, ...common }).map(([name, { description, type }]) =>
  `  --${name}${type === "string" ? " VALUE" : ""}`.padEnd(22) + description
)
const { positionals, values } = optionsOf([`npm run check -- ${suite} [OPTION…]`, ...flags].join("\n"), {
  args,
  allowPositionals: true,
  options: { ...options, ...common }
})
process.env[optionsVariable] = JSON.stringify(values)

const testNamePattern = [...positionals, ...values.only ?? []].map(RegExp.escape).join("|")
const project = ["system", "simulation", "clients"]
const folders = suite === "clients" ? [suite, "conformance"] : [suite]
const vitest = await startVitest(folders.map((folder) => `test/system/${folder}/`), {
  run: true,
  project,
  testNamePattern
})
const passed = vitest.state.getTestModules().flatMap(({ children }) => Array.from(children.allTests("passed")))
if (!process.exitCode && passed.length === 0) {
  console.error("No test ran: a prerequisite is missing, or no title matches.")
  process.exitCode = 77
}
await vitest.exit()
