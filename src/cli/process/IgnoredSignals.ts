/**
 * The signals that were ignored when this process started: SIGHUP under `nohup`, SIGINT after `&` in a script. Node
 * resets them at startup, so the shell preamble of `bin/holdfast.js` records them in a variable. If that file is run
 * with `node` directly, only `nohup` in a terminal can be detected, from its stdin.
 */
import { constants as fsConstants, readFileSync, readlinkSync } from "node:fs"
import { constants } from "node:os"

const variable = "HOLDFAST_STARTED_IGNORING"

const hexadecimal = (text: string): bigint => BigInt(`0x${/^SigIgn:\s*([0-9a-f]+)$/m.exec(text)?.[1] ?? "0"}`)

/** Parses the `SigIgn` line of `/proc/PID/status`. */
const signalsOf = (status: string): ReadonlySet<NodeJS.Signals> => {
  const mask = hexadecimal(status)
  const entries = Object.entries(constants.signals) as ReadonlyArray<[NodeJS.Signals, number]>
  const isIgnored = (number: number) => (mask >> BigInt(number - 1) & 1n) === 1n
  return new Set(entries.flatMap(([name, number]) => isIgnored(number) && !handledByNode.has(name) ? [name] : []))
}

/** GNU `nohup` replaces a terminal on stdin with /dev/null, opened write-only. */
const isUnderNohup = (): boolean => {
  try {
    const flags = /^flags:\s*([0-7]+)$/m.exec(readFileSync("/proc/self/fdinfo/0", "utf8"))?.[1] ?? "0"
    const isForWriting = (Number.parseInt(flags, 8) & 3) === fsConstants.O_WRONLY
    return isForWriting && readlinkSync("/proc/self/fd/0") === "/dev/null"
  } catch {
    return false
  }
}

const status = process.env[variable]
// Child processes receive the ignored signals by other means.
delete process.env[variable]

/**
 * Node handles these signals itself, and its children get the default disposition. A pipeline in a command therefore
 * ends as it would in a terminal, even under systemd, which ignores SIGPIPE for its services.
 */
const handledByNode = new Set(["SIGPIPE", "SIGXFSZ", "SIGCHLD"])

export const ignored: ReadonlySet<NodeJS.Signals> = status === undefined
  ? new Set(isUnderNohup() ? ["SIGHUP"] : [])
  : signalsOf(status)

/** Restores the ignored signals in this process. */
export const restoreIgnored = (): void => {
  for (const signal of ignored) process.on(signal, () => {})
}
