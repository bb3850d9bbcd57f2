/**
 * Third-party servers that a test starts for itself. They listen only on a socket in the test's own directory. If a
 * server is not installed, its tests are skipped with a message.
 */
import { Effect } from "effect"
import { execFile, spawn } from "node:child_process"
import { accessSync, constants, globSync } from "node:fs"
import { delimiter, join } from "node:path"
import { until } from "./Until.ts"

export interface ProgramResult {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

/** Finds a program on the PATH or in the given directories. */
export const find = (program: string, elsewhere: ReadonlyArray<string> = []): string | null => {
  const directories = [...(process.env["PATH"] ?? "").split(delimiter), ...elsewhere]
  return directories.map((folder) => join(folder, program)).find(isProgram) ?? null
}

/** The directories of Debian's PostgreSQL versions, which are not on the PATH. */
export const postgresqlDirectories = globSync("/usr/lib/postgresql/*/bin")

const isProgram = (path: string): boolean => {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

/** The user to run as. */
export interface As {
  readonly uid?: number
  readonly gid?: number
}

export interface SpawnOptions extends As {
  readonly cwd?: string
  readonly env?: Readonly<Record<string, string>>
}

/** Runs a program to completion. */
export const runProgram = (
  path: string,
  args: ReadonlyArray<string>,
  input = "",
  spawnOptions: SpawnOptions = {}
): Effect.Effect<ProgramResult> =>
  Effect.callback((resume) => {
    const child = execFile(path, args, { cwd: "/", ...spawnOptions, maxBuffer: 2 ** 24 }, (error, stdout, stderr) => {
      const code = error === null ? 0 : typeof error.code === "number" ? error.code : 1
      resume(Effect.succeed({ code, stdout, stderr }))
    })
    child.stdin?.on("error", () => {}).end(input)
    return Effect.sync(() => child.kill("SIGKILL"))
  })

/** Runs a server until the scope closes, and waits until it responds. */
export const serve = (path: string, args: ReadonlyArray<string>, isUp: Effect.Effect<boolean>, as: As = {}) =>
  Effect.gen(function*() {
    let output = ""
    yield* Effect.acquireRelease(
      Effect.sync(() => {
        const server = spawn(path, args, { ...as, cwd: "/" })
        for (const stream of [server.stdout, server.stderr]) stream.on("data", (text) => output += String(text))
        return server
      }),
      (server) =>
        Effect.callback<void>((resume) => {
          server.once("close", () => resume(Effect.void))
          // No graceful shutdown is needed, because the data is discarded.
          server.kill("SIGQUIT")
        })
    )
    yield* until(`${path} answers`, Effect.map(isUp, (up) => up ? true : null)).pipe(
      Effect.mapError((late) => new Error(`${late.message}: ${output}`)),
      Effect.orDie
    )
  })
