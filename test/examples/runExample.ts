/**
 * Runs an example as a user would: programs with Node, scripts with the shell, and `holdfast` on the PATH.
 */
import { Effect } from "effect"
import { spawn } from "node:child_process"
import { chmodSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { directory } from "../cli/support/Directory.ts"
import { compileCache, launcher } from "../e2e/harness/Program.ts"
import { runProgram } from "../fencing/support/Server.ts"

const project = join(import.meta.dirname, "../..")
const fromSource = join(import.meta.dirname, "fromSource.ts")

type Variables = Readonly<Record<string, string>>

const prepare = Effect.fnUntraced(function*(file: string, env: Variables, args: ReadonlyArray<string>) {
  const place = yield* directory
  const holdfast = join(place, "holdfast")
  writeFileSync(holdfast, `#!/bin/sh\nexec '${process.execPath}' '${launcher}' "$@"\n`)
  chmodSync(holdfast, 0o755)
  const PATH = [place, join(process.execPath, ".."), env["PATH"] ?? process.env["PATH"]].join(delimiter)
  const example = join(project, "examples", file)
  const [program, before] = file.endsWith(".ts") ? [process.execPath, ["--import", fromSource]] : ["/bin/sh", []]
  return {
    program,
    args: [...before, example, ...args],
    surroundings: { cwd: place, env: { HOME: place, NODE_COMPILE_CACHE: compileCache, ...env, PATH } }
  }
})

/** Runs an example to completion. */
export const runExample = (file: string, env: Variables, args: ReadonlyArray<string> = []) =>
  Effect.scoped(
    Effect.flatMap(
      prepare(file, env, args),
      ({ args, program, surroundings }) => runProgram(program, args, "", surroundings)
    )
  )

/** Runs an example until it is killed or the scope closes. */
export const startExample = Effect.fnUntraced(function*(file: string, env: Variables, args: ReadonlyArray<string>) {
  const { args: all, program, surroundings } = yield* prepare(file, env, args)
  let said = ""
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(program, all, { ...surroundings, stdio: ["ignore", "pipe", "inherit"] })),
    (child) => Effect.sync(() => child.kill("SIGKILL"))
  )
  child.stdout.setEncoding("utf8").on("data", (text: string) => said += text)
  return {
    stdout: () => said,
    code: () => child.exitCode,
    kill: (signal: NodeJS.Signals) => Effect.sync(() => void child.kill(signal))
  }
})
