/**
 * `npm run check` runs all static checks concurrently, prints the output of each when it finishes, and fails if any
 * check fails. `npm run check -- NAME …` runs one check, including the longer ones, and exits with its exit code.
 */
import { execFile, spawn } from "node:child_process"
import { readdirSync } from "node:fs"
import { usageError } from "../CommandLine.ts"

const quick: Readonly<Record<string, string>> = {
  types: ["tsconfig.json", "tsconfig.dashboard.json", "tsconfig.learn.json", "tsconfig.build.json"]
    .map((project) => `tsc -p ${project}`).join(" && "),
  format: "node scripts/format/main.ts --check",
  lint: "oxlint",
  unused: "knip --treat-config-hints-as-errors",
  layers: "node scripts/layers/main.ts",
  tidy: "node scripts/tidy/main.ts"
}

/** Each folder of test/system is a suite. */
const suites = readdirSync(new URL("../../test/system", import.meta.url), { withFileTypes: true })
  .filter((entry) => entry.isDirectory())

const long: Readonly<Record<string, string>> = {
  effect: "npx --yes --package @effect/tsgo@0.80.0 effect-tsgo diagnostics --project tsconfig.json --strict " +
    "--severity error,warning --format text",
  // Scripts without an extension are recognized by their first line.
  shell: "{ git ls-files '*.sh'; git grep -n '^#!.*sh$' -- ':!*.*' '.ci/*' | sed -n 's/:1:.*//p'; } | sort -u | " +
    "xargs shellcheck --external-sources",
  history: "node test/spec/history/main.ts",
  ...Object.fromEntries(suites.map(({ name }) => [name, `node test/system/main.ts ${name}`]))
}

/** The `sh` arguments that run a command, passing `args` to it without expansion. */
const shell = (command: string, args: ReadonlyArray<string>) => ["-c", `${command} "$@"`, "sh", ...args]

const [name, ...args] = process.argv.slice(2)

if (name === undefined) {
  for (const [check, command] of Object.entries(quick)) {
    execFile("sh", shell(command, []), { maxBuffer: 2 ** 28 }, (error, stdout, stderr) => {
      process.stdout.write(stdout)
      process.stderr.write(stderr)
      if (error === null) return
      console.error(`npm run check -- ${check} has failed`)
      process.exitCode = 1
    })
  }
} else {
  const command = { ...quick, ...long }[name]
  if (command === undefined) {
    usageError(`npm run check [-- NAME …], NAME one of ${Object.keys({ ...quick, ...long }).join(", ")}`)
  }
  spawn("sh", shell(command, args), { stdio: "inherit" }).on("exit", (code) => (process.exitCode = code ?? 1))
}
