/**
 * Counts a party's user-space instructions with Valgrind's Callgrind. Counting is off during startup and warm-up, which
 * then run several times faster. The optimizing compilers are not counted: in production they run on other threads, and
 * only until the code is warm.
 */
/* oxlint-disable no-await-in-loop -- polling */
import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { promisify } from "node:util"
import type { Launcher } from "./Cluster.ts"
import type { Party } from "./Party.ts"
import { markerFunction } from "./party/Protocol.ts"

const outputFile = "callgrind.out"
const pipePrefix = "vgdb"

export const launcher: Launcher = {
  within: [
    "valgrind",
    "--quiet",
    "--tool=callgrind",
    "--instr-atstart=no",
    "--toggle-collect=v8::internal::Compiler::CompileOptimized*",
    // Must follow `--toggle-collect`, which turns it off.
    "--collect-atstart=yes",
    `--dump-before=${markerFunction}`,
    `--callgrind-out-file=${outputFile}`,
    `--vgdb-prefix=${pipePrefix}`
  ],
  flags: []
}

/** Counts by address, and makes V8 list the addresses of the code that it generates. */
export const profilingLauncher: Launcher = {
  within: [...launcher.within, "--dump-instr=yes", "--dump-line=no", "--compress-strings=no", "--compress-pos=no"],
  flags: ["--perf-basic-prof", "--perf-basic-prof-path=."]
}

/** Turns counting on. The party must keep running meanwhile, because `vgdb` may not be permitted to interrupt it. */
export const instrument = async (party: Party): Promise<void> => {
  const args = [`--pid=${party.pid}`, `--vgdb-prefix=${pipePrefix}`, "--max-invoke-ms=0", "instrumentation", "on"]
  const done = promisify(execFile)("vgdb", args, { cwd: party.directory }).then(() => true)
  while (!await Promise.race([done, sleep(20, false)])) await party.send("spin")
}

/** The second dump covers the time between the two marks of the measurement. */
const readDump = ({ directory }: Party): string => readFileSync(join(directory, `${outputFile}.2`), "latin1")

export const instructions = (party: Party): number => {
  const total = /^totals: (\d+)/m.exec(readDump(party))
  if (total === null) throw new Error("Callgrind's output has no total")
  return Number(total[1])
}

/** The instructions of each function, without those of its callees. Requires `profilingLauncher`. */
export const instructionsByFunction = (party: Party): ReadonlyMap<string, number> => {
  const generatedAt = readCodeMap(join(party.directory, `perf-${party.pid}.map`))
  const counts = new Map<string, number>()
  let symbol = ""
  let isCallCost = false
  for (const line of readDump(party).split("\n")) {
    if (line.startsWith("fn=")) symbol = line.slice(3).replace(/'\d+$/, "")
    if (line.startsWith("0x") && !isCallCost) {
      const [address, count = 0] = line.split(" ").map(Number)
      const name = symbol.startsWith("0x") ? generatedAt(address!) ?? "(unknown)" : symbol.replace(/\(.*/, "")
      counts.set(name, (counts.get(name) ?? 0) + count)
    }
    isCallCost = line.startsWith("calls=")
  }
  return counts
}

const pageBytes = 4_096

/** Returns a function that names the generated code at an address. V8 reuses addresses, so the latest entry wins. */
const readCodeMap = (path: string): (address: number) => string | undefined => {
  const pages = new Map<number, Array<{ readonly start: number; readonly end: number; readonly name: string }>>()
  for (const [, from, size, name] of readFileSync(path, "utf8").matchAll(/^(?:0x)?(\w+) (\w+) (.*)$/gm)) {
    const start = Number.parseInt(from!, 16)
    const code = { start, end: start + Number.parseInt(size!, 16), name: name!.replace(/\S*\/(?=[^/]*$)/, "") }
    for (let page = Math.floor(start / pageBytes); page * pageBytes < code.end; page++) {
      pages.set(page, [code, ...pages.get(page) ?? []])
    }
  }
  return (address) =>
    pages.get(Math.floor(address / pageBytes))?.find(({ end, start }) => start <= address && address < end)?.name
}
