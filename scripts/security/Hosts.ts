/**
 * Simulated hosts on one machine, each with its own network namespace, address and directory.
 */
import { Effect, type Scope } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { make as makeNetworks } from "../../test/support/Namespaces.ts"

export interface ScriptResult {
  readonly code: number | null
  /** The script's stdout and stderr. */
  readonly output: string
}

export interface Host {
  readonly address: string
  readonly folder: string
  /** Runs a bash script until it exits or times out. */
  readonly run: (script: string) => Promise<ScriptResult>
  /** Starts a script that runs until the scope closes. */
  readonly start: (script: string) => ChildProcess
}

const millisMax = 30_000

/** Creates the simulated hosts. `command` is the directory that contains the `holdfast` executable. */
export const makeHosts = Effect.fnUntraced(function*(
  count: number,
  directory: string,
  command: string
): Effect.fn.Return<ReadonlyArray<Host>, never, Scope.Scope> {
  const networks = yield* makeNetworks(count)
  const running = new Set<ChildProcess>()
  yield* Effect.addFinalizer(() => Effect.promise(() => Promise.all([...running].map(end))))
  return networks.map(({ site: { host, within: [program = "", ...args] } }, at) => {
    const folder = join(directory, `host${at + 1}`)
    mkdirSync(folder)
    const env = { PATH: `${command}:${process.env["PATH"]}`, HOME: folder }
    // A separate process group, so that the script's children are killed with it.
    const begin = (script: string): ChildProcess =>
      spawn(program, [...args, "bash", "-c", script], { cwd: folder, env, detached: true, stdio: "pipe" })
    return {
      address: host,
      folder,
      run: async (script) => {
        const child = begin(script)
        const timer = setTimeout(() => kill(child), millisMax)
        const [out, error] = await Promise.all([text(child.stdout!), text(child.stderr!), closed(child)])
        clearTimeout(timer)
        return { code: child.exitCode, output: out + error }
      },
      start: (script) => {
        const child = begin(script)
        running.add(child)
        return child
      }
    }
  })
})

const closed = async (child: ChildProcess): Promise<void> => {
  if (child.exitCode === null && child.signalCode === null) await once(child, "exit")
}

const kill = ({ exitCode, pid, signalCode }: ChildProcess): void => {
  if (pid !== undefined && exitCode === null && signalCode === null) process.kill(-pid, "SIGKILL")
}

const end = async (child: ChildProcess): Promise<void> => {
  kill(child)
  await closed(child)
}
