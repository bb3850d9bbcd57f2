/**
 * Runs an example as a user would: programs with Node, scripts with the shell, and `holdfast` on the PATH.
 */
import { Effect } from "effect"
import { chmodSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { runProgram, start } from "../../support/Process.ts"
import { compileCache, launcher } from "../../support/Program.ts"
import { tempDir } from "../../support/TempDir.ts"

const project = join(import.meta.dirname, "../../..")
const fromSource = join(import.meta.dirname, "fromSource.ts")

type Variables = Readonly<Record<string, string>>

const prepare = Effect.fnUntraced(function*(file: string, env: Variables, args: ReadonlyArray<string>) {
  const folder = yield* tempDir
  const holdfast = join(folder, "holdfast")
  writeFileSync(holdfast, `#!/bin/sh\nexec '${process.execPath}' '${launcher}' "$@"\n`)
  chmodSync(holdfast, 0o755)
  const PATH = [folder, env["PATH"] ?? process.env["PATH"], join(process.execPath, "..")].join(delimiter)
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
  return yield* Effect.tap(start([program, ...all], spawnOptions), ({ closeStdin }) => closeStdin)
})
