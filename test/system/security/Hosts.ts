/**
 * Simulated hosts on one machine, each with its own network namespace, address and directory.
 */
import { Effect } from "effect"
import { symlinkSync } from "node:fs"
import { join } from "node:path"
import type { Site } from "../../support/Cluster.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import * as Namespaces from "../../support/Namespaces.ts"
import { runProgram, start } from "../../support/Process.ts"
import { launcher } from "../../support/Program.ts"
import { tempDir } from "../../support/TempDir.ts"

const hostAt = ({ host, within: [program = "", ...args] }: Site, folder: string, bin: string) => {
  const options = { cwd: folder, env: { PATH: `${bin}:${process.env["PATH"]}`, HOME: folder }, detached: true }
  const bash = (script: string) => [...args, "bash", "-c", script]
  return {
    address: host,
    folder,
    /** Runs a bash script until it exits or times out. */
    run: (script: string) =>
      runProgram(program, bash(script), "", { ...options, timeoutMillis: 30_000 }).pipe(
        Effect.map(({ code, stderr, stdout }) => ({ code, output: stdout + stderr }))
      ),
    /** Starts a script that runs until the scope closes. */
    start: (script: string) =>
      Effect.flatMap(start([program, ...bash(script)], options), ({ stderr }) => keepOnFailure(host, stderr))
  }
}

export type Host = ReturnType<typeof hostAt>

/** Creates hosts that have `holdfast` on their PATH. */
export const makeHosts = Effect.fnUntraced(function*(count: number) {
  const bin = yield* tempDir
  symlinkSync(launcher, join(bin, "holdfast"))
  symlinkSync(process.execPath, join(bin, "node"))
  const networks = yield* Namespaces.make(count)
  return yield* Effect.forEach(networks, ({ site }) => Effect.map(tempDir, (folder) => hostAt(site, folder, bin)))
})
