/**
 * Runs the `holdfast` command in this process, and captures its output and exit code.
 */
import { ConfigProvider, Effect } from "effect"
import { TestConsole } from "effect/testing"
import { stripVTControlCharacters } from "node:util"
import { run } from "../../../src/cli/commands/Holdfast.ts"
import { exitStatus } from "../../../src/cli/process/ExitHandler.ts"

export interface Ran {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export const holdfast = (...args: ReadonlyArray<string>): Effect.Effect<Ran> =>
  Effect.gen(function*() {
    // The default provider caches the environment on first use, which may have been in an earlier test file.
    const command = Effect.provideService(run(args), ConfigProvider.ConfigProvider, ConfigProvider.fromEnv())
    const { code, message } = exitStatus(yield* Effect.exit(command))
    const printed = yield* TestConsole.errorLines
    return {
      code,
      stdout: textOf(yield* TestConsole.logLines),
      stderr: textOf(message === null ? printed : [...printed, message])
    }
  }).pipe(Effect.provide(TestConsole.layer, { local: true }))

/** Sets `variables` for the duration of the command. Calls must not overlap. */
export const holdfastWith = (
  variables: Readonly<Record<string, string>>,
  ...args: ReadonlyArray<string>
): Effect.Effect<Ran> =>
  Effect.acquireUseRelease(
    Effect.sync(() => void Object.assign(process.env, variables)),
    () => holdfast(...args),
    () => Effect.sync(() => Object.keys(variables).forEach((name) => delete process.env[name]))
  )

const textOf = (lines: ReadonlyArray<unknown>): string => stripVTControlCharacters(lines.join("\n"))
