/**
 * The signals that were ignored when this process was started: SIGHUP by `nohup`, SIGINT by `&` in a script. Node
 * forgets them when it starts, so the first lines of `bin/holdfast.js`, which run as a shell script, record them in a
 * variable. If `node` is started with that file directly, only a `nohup` in a terminal can be recognised, by its
 * standard input.
 */
import { constants as fsConstants, readFileSync, readlinkSync } from "node:fs"
import { constants } from "node:os"

const variable = "HOLDFAST_STARTED_IGNORING"

const hexadecimal = (text: string): bigint => BigInt(`0x${/^SigIgn:\s*([0-9a-f]+)$/m.exec(text)?.[1] ?? "0"}`)

/** The signals in the line `SigIgn` of a process's status, by name. */
const signalsOf = (status: string): ReadonlySet<NodeJS.Signals> => {
  const mask = hexadecimal(status)
  const entries = Object.entries(constants.signals) as ReadonlyArray<[NodeJS.Signals, number]>
  const isIgnored = (number: number) => (mask >> BigInt(number - 1) & 1n) === 1n
  return new Set(entries.flatMap(([name, number]) => isIgnored(number) && !ofNode.has(name) ? [name] : []))
}

/** Instead of a terminal, GNU `nohup` opens /dev/null as standard input, for writing only. */
const isOfNohup = (): boolean => {
  try {
    const flags = /^flags:\s*([0-7]+)$/m.exec(readFileSync("/proc/self/fdinfo/0", "utf8"))?.[1] ?? "0"
    const isForWriting = (Number.parseInt(flags, 8) & 3) === fsConstants.O_WRONLY
    return isForWriting && readlinkSync("/proc/self/fd/0") === "/dev/null"
  } catch {
    return false
  }
}

const status = process.env[variable]
// The processes that this one starts get the information in another way.
delete process.env[variable]

/**
 * Node handles these signals itself, and the processes that it starts have the default behaviour. So a pipeline in a
 * command ends as in a terminal, also under systemd, which ignores SIGPIPE for its services.
 */
const ofNode = new Set(["SIGPIPE", "SIGXFSZ", "SIGCHLD"])

export const ignored: ReadonlySet<NodeJS.Signals> = status === undefined
  ? new Set(isOfNohup() ? ["SIGHUP"] : [])
  : signalsOf(status)

/** Ignores these signals again in this process. */
export const keepIgnoring = (): void => {
  for (const signal of ignored) process.on(signal, () => {})
}
