/**
 * Determines which signals were ignored when this process started, such as SIGHUP under `nohup` or SIGINT after `&` in
 * a script. Node.js resets them at startup, so the shell preamble of `bin/holdfast.js` records them in a variable. If
 * `node` runs that file directly, the only detectable case is `nohup` in a terminal, which is recognized from stdin.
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

/** Detects GNU `nohup`, which replaces a terminal on stdin with /dev/null, opened write-only. */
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
 * Signals that Node.js handles itself and resets to the default for child processes. Shell pipelines in a child thus
 * end as they would in a terminal, even under systemd, which ignores SIGPIPE for its services.
 */
const handledByNode = new Set(["SIGPIPE", "SIGXFSZ", "SIGCHLD"])

export const ignored: ReadonlySet<NodeJS.Signals> = status === undefined
  ? new Set(isUnderNohup() ? ["SIGHUP"] : [])
  : signalsOf(status)

/** Makes this process ignore the signals that were ignored when it started. */
export const restoreIgnored = (): void => {
  for (const signal of ignored) process.on(signal, () => {})
}
