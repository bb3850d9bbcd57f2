/**
 * Runs commands synchronously. The error of a failed command includes its output.
 */
import { spawnSync } from "node:child_process"

export type Run = (command: string, ...args: ReadonlyArray<string>) => string

export const runIn = (directory: string): Run => (command, ...args) => {
  const { error, status, stderr, stdout } = spawnSync(command, args, { cwd: directory, encoding: "utf8" })
  if (error === undefined && status === 0) return stdout
  const why = error?.message ?? `exited with ${status}`
  throw new Error(`${command} ${args.join(" ")} ${why}, in ${directory}\n${stdout ?? ""}${stderr ?? ""}`)
}
