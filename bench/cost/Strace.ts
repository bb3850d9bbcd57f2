/**
 * Counts the system calls of a running party with `strace`.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import type { Party } from "./Party.ts"

export type SystemCalls = Readonly<Record<string, number>>

/** Attaches to the party. The returned function detaches, and returns the number of calls by name. */
export const attach = async ({ directory, pid }: Party): Promise<() => Promise<SystemCalls>> => {
  const file = join(directory, "strace.out")
  const strace = spawn("strace", ["-f", "-c", "-U", "name,calls", "-o", file, "-p", String(pid)])
  const closed = once(strace, "close")
  const [message] = await Promise.race([once(strace.stderr, "data"), closed])
  if (!String(message).includes("attached")) throw new Error(`strace cannot attach: ${message}`)
  return async () => {
    strace.kill("SIGINT")
    await closed
    const rows = [...readFileSync(file, "utf8").matchAll(/^(?!total)(\w+) +(\d+)$/gm)]
    return Object.fromEntries(rows.map(([, name, calls]) => [name!, Number(calls)]))
  }
}
