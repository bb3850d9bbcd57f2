/**
 * Runs an example as a user would: programs with Node, scripts with the shell, and `holdfast` on the PATH.
 */
import { Effect } from "effect"
import { spawn } from "node:child_process"
import { chmodSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { directory } from "../cli/support/Directory.ts"
import { runProgram } from "../support/Process.ts"
import { compileCache, launcher } from "../support/Program.ts"

const project = join(import.meta.dirname, "../..")
const fromSource = join(import.meta.dirname, "fromSource.ts")

type Variables = Readonly<Record<string, string>>

const prepare = Effect.fnUntraced(function*(file: string, env: Variables, args: ReadonlyArray<string>) {
  const folder = yield* directory
  const holdfast = join(folder, "holdfast")
  writeFileSync(holdfast, `#!/bin/sh\nexec '${process.execPath}' '${launcher}' "$@"\n`)
  chmodSync(holdfast, 0o755)
  const PATH = [folder, join(process.execPath, ".."), env["PATH"] ?? process.env["PATH"]].join(delimiter)
  const example = join(project, "examples", file)
  const [program, before] = file.endsWith(".ts") ? [process.execPath, ["--import", fromSource]] : ["/bin/sh", []]
  return {
    program,
    args: [...before, example, ...args],
    spawnOptions: { cwd: folder, env: { HOME: folder, NODE_COMPILE_CACHE: compileCache, ...env, PATH } }
  }
})

/** Runs an example to completion. */
export const runExample = (file: string, env: Variables, args: ReadonlyArray<string> = []) =>
  Effect.scoped(
    Effect.flatMap(
      prepare(file, env, args),
      ({ args, program, spawnOptions }) => runProgram(program, args, "", spawnOptions)
    )
  )

/** Runs an example until it is killed or the scope closes. */
export const startExample = Effect.fnUntraced(function*(file: string, env: Variables, args: ReadonlyArray<string>) {
  const { args: all, program, spawnOptions } = yield* prepare(file, env, args)
  let output = ""
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(program, all, { ...spawnOptions, stdio: ["ignore", "pipe", "inherit"] })),
    (child) => Effect.sync(() => child.kill("SIGKILL"))
  )
  child.stdout.setEncoding("utf8").on("data", (text: string) => output += text)
  return {
    stdout: () => output,
    code: () => child.exitCode,
    kill: (signal: NodeJS.Signals) => Effect.sync(() => void child.kill(signal))
  }
})
