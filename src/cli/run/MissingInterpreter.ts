/**
 * Explains why an existing script is "not found": the kernel reports a missing interpreter as a missing command.
 */
import { closeSync, existsSync, openSync, readSync, statSync } from "node:fs"
import { delimiter, join } from "node:path"

/** Describes the missing interpreter of a command. Returns null if the command is no such script. */
export const missingInterpreterOf = (command: string, path = process.env["PATH"] ?? ""): string | null => {
  const candidates = command.includes("/") ? [command] : path.split(delimiter).map((folder) => join(folder, command))
  const file = candidates.find((candidate) => existsSync(candidate))
  const [, interpreter] = /^#![ \t]*([^ \t\n]+)/.exec(file === undefined ? "" : headOf(file)) ?? []
  if (interpreter === undefined || existsSync(interpreter)) return null
  const advice = interpreter.endsWith("\r") ? ". The script has CRLF line endings: save it with LF" : ""
  return `${command}: its interpreter ${JSON.stringify(interpreter)} was not found${advice}`
}

/** The part of a file that Linux searches for an interpreter. Empty if the file is unreadable. */
const headOf = (file: string): string => {
  try {
    if (!statSync(file).isFile()) return ""
    const [descriptor, head] = [openSync(file, "r"), Buffer.alloc(256)]
    const length = readSync(descriptor, head)
    closeSync(descriptor)
    return head.toString("utf8", 0, length)
  } catch {
    return ""
  }
}
