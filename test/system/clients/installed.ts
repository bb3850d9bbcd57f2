/**
 * Uses the packages as a user would, outside the checkout: the wheel in a new virtual environment, and the Go package
 * through a `replace` directive. The first program of each README competes with `holdfast run` for one lock while the
 * leader is killed.
 */
import { Effect, Fiber } from "effect"
import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { goPackage, pythonPackage } from "../../../scripts/packages/tools.ts"
import { buildWheel } from "../../../scripts/packages/wheel.ts"
import type { Cluster } from "../../scenarios/conformance/Cluster.ts"
import { runIn } from "../../support/Process.ts"
import { launcher } from "../../support/Program.ts"
import { settled, tempDir } from "../../support/TestCluster.ts"
import { until } from "../../support/Until.ts"

/** The shell script that runs under the lock. It runs until the file `killed` exists. */
const work = `echo "$1 begins" >> log
while [ ! -e killed ]; do sleep 0.1; done
sleep 0.2
echo "$1 ends" >> log`

const pythonWork = `import subprocess; subprocess.run(["sh", "work.sh", "Python"], check=True)`

const goWork = `package main
import ("context"; "log"; "os/exec")
func work(ctx context.Context) {
	if err := exec.CommandContext(ctx, "sh", "work.sh", "Go").Run(); err != nil { log.Fatal(err) }
}`

/** Returns the first program of a README, with the URLs of the cluster. */
export const firstProgram = (folder: string, language: string, cluster: Cluster): string => {
  const [, program = ""] = readFileSync(join(folder, "README.md"), "utf8").split(`\`\`\`${language}\n`)
  const urls = cluster.urls()
  return program.split("```")[0]!.replaceAll(/http:\/\/127\.0\.0\.1:808(\d)/g, (_, node) => urls[Number(node) - 1]!)
}

/** Inserts `statement` after the line that a README's program prints while it holds the lock. */
export const withWork = (program: string, statement: string): string => {
  const printLine = /^(\s*).*"sending invoices with fencing token.*$/m
  assert.match(program, printLine)
  return program.replace(printLine, `$&\n$1${statement}`)
}

/** Installs both programs in a temporary directory, and returns that directory. */
const install = Effect.fnUntraced(function*(python: string, cluster: Cluster) {
  const directory = yield* tempDir
  const write = (file: string, text: string) => writeFileSync(join(directory, file), text)
  const run = runIn(directory)
  write("work.sh", work)
  write("log", "")

  const wheel = yield* buildWheel(directory)
  yield* run(python, "-m", "venv", "venv")
  yield* run("venv/bin/python", "-m", "pip", "install", wheel)
  write("invoices.py", withWork(firstProgram(pythonPackage, "python", cluster), pythonWork))

  write("main.go", withWork(firstProgram(goPackage, "go", cluster), "work(lock.Context())"))
  write("work.go", goWork)
  yield* run("go", "mod", "init", "invoices")
  yield* run("go", "mod", "edit", "-require", "holdfast@v0.0.0", "-replace", `holdfast=${goPackage}`)
  yield* run("go", "mod", "tidy")
  yield* run("go", "build", "-buildvcs=false", "-o", "invoices", "main.go", "work.go")
  return directory
})

export const assertProgramsTakeTurns = Effect.fnUntraced(function*(python: string, cluster: Cluster) {
  const directory = yield* install(python, cluster)
  yield* cluster.refreshRoles
  const [leader, ...followers] = cluster.nodes()
  const { key } = yield* cluster.createKey("invoices")
  const env = { HOLDFAST_KEY: key, HOLDFAST_NODES: cluster.nodes().map(({ rpcPort }) => `127.0.0.1:${rpcPort}`).join() }
  const start = (...command: ReadonlyArray<string>) => Effect.forkScoped(runIn(directory, env)(...command))
  const queued = (count: number) => cluster.waitFor("invoices", `${count} wait`, (state) => state.queueLength === count)
  const log = () => readFileSync(join(directory, "log"), "utf8").trim().split("\n")

  // The slow-starting command goes first, so that the limits on the programs' waits do not include its start.
  const command = yield* start(process.execPath, launcher, "run", "invoices", "--", "sh", "work.sh", "run")
  yield* Effect.orDie(until("the command begins", Effect.sync(() => log()[0] || null)))
  const pythonProgram = yield* start("venv/bin/python", "invoices.py")
  yield* queued(1)
  const go = yield* start("./invoices")
  yield* queued(2)
  yield* leader!.kill("SIGKILL")
  yield* settled(followers)
  writeFileSync(join(directory, "killed"), "")
  yield* Fiber.joinAll([command, pythonProgram, go])
  assert.deepEqual(log(), ["run", "Python", "Go"].flatMap((name) => [`${name} begins`, `${name} ends`]))
})
