/**
 * Counts the instructions of whole processes that take one lock and exit, with Valgrind's Cachegrind. The count covers
 * all threads and Node's own start, but not the supervisor of `holdfast run`.
 */
import { Effect } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { type Command, outputOf } from "../../test/support/Process.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import { typescriptSource } from "../start/Programs.ts"
import type { Build } from "./Build.ts"
import * as Cluster from "./Cluster.ts"
import type { Figures } from "./Measure.ts"
import * as PinnedNode from "./PinnedNode.ts"

/**
 * Under Valgrind, timeouts would expire that a process at full speed never reaches. `holdfast run` would also try to
 * pass Valgrind's own descriptors to its command.
 */
const preload = `const [fs, timers] = [require("node:fs"), require("node:timers")]
const { readdirSync } = fs
fs.readdirSync = (path, ...rest) => path === "/proc/self/fd" ? [] : readdirSync(path, ...rest)
const { setTimeout } = timers
globalThis.setTimeout = timers.setTimeout = (callback) => setTimeout(callback, 3_600_000)
`

/**
 * Otherwise V8 searches for random primes at its start, and schedules garbage collections by the real clock, so that
 * the count depends on the machine's load. Most other flags would make V8 reject the code cache of Node's own modules.
 */
const v8Flag = "--predictable"

const cachegrind = ["valgrind", "--quiet", "--tool=cachegrind", "--cache-sim=no"]

export const counts = Effect.fnUntraced(
  function*(build: Build) {
    const { addresses: { rpc, url }, round } = yield* Cluster.start(build, { pattern: "once", roundMillis: 1 })
    const directory = yield* tempDir
    writeFileSync(join(directory, "preload.cjs"), preload)
    writeFileSync(join(directory, "once.mjs"), typescriptSource(pathToFileURL(build.library).href))
    const programs = {
      rpc: ["once.mjs", rpc],
      stream: ["once.mjs", url],
      run: [build.launcher, "run", "--nodes", rpc, "--ttl", "5m", "bench/once", "--", "true"],
      status: [build.launcher, "status", "--nodes", rpc]
    }
    // The nodes' time passes so slowly that none of their timeouts expires either.
    yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.uninterruptible(Effect.promise(round)), "20 millis")))
    const run = (within: Command, args: Command) =>
      outputOf([...within, PinnedNode.executable(), v8Flag, "--require=./preload.cjs", ...args], {
        cwd: directory,
        env: { PATH: process.env["PATH"], XDG_CACHE_HOME: directory }
      })
    const figures: Record<string, number> = {}
    for (const [name, args] of Object.entries(programs)) {
      // The first run fills the CLI's compile cache.
      yield* run([], args)
      const profile = Effect.map(
        run([...cachegrind, `--cachegrind-out-file=${name}.out`], args),
        () => readFileSync(join(directory, `${name}.out`), "latin1")
      )
      figures[`${name} instructions`] = totalOf(yield* Effect.repeat(profile, { while: hasFinalCollection, times: 2 }))
    }
    return figures as Figures
  },
  Effect.scoped,
  Effect.orDie
)

/** If its threads are slow to stop, Node collects all garbage as it exits. That adds 200 million instructions. */
const hasFinalCollection = (output: string): boolean => output.includes("v8::Isolate::LowMemoryNotification")

const totalOf = (output: string): number => {
  const total = /^summary: (\d+)/m.exec(output)
  if (total === null) throw new Error("Cachegrind's output has no total")
  return Number(total[1])
}
