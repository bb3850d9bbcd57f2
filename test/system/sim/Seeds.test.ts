/**
 * `npm run sim -- --seeds N [--from S] [--harness NAME]` runs N seeds on all CPU cores. It prints the combined
 * statistics and every seed that violated an invariant, and fails if there is one. A long run of the node harness also
 * fails if a fault never took effect or a rare branch was never reached.
 */
import { assert, it } from "@effect/vitest"
import { availableParallelism } from "node:os"
import { Worker } from "node:worker_threads"
import { type Chunk, harnesses, isHarness, type Report } from "../../sim/Chunk.ts"
import * as Options from "../Options.ts"

const harness = Options.string("harness", "core")
if (!isHarness(harness)) throw new Error(`--harness must be one of ${harnesses.join(", ")}`)
const from = Options.integer("from", 1, 0)
const to = from + Options.integer("seeds", 500) - 1

const chunkSeeds = harness.startsWith("core") ? 50 : 4
/** A chunk normally takes seconds. Virtual time cannot detect a run that never yields. */
const chunkMillisMax = 600_000
let next = from
const take = (): Chunk | undefined => {
  if (next > to) return undefined
  const chunk: Chunk = { harness, from: next, to: Math.min(to, next + chunkSeeds - 1) }
  next = chunk.to + 1
  return chunk
}

const counts: Record<string, number> = {}
const failures: Array<string> = []
let simulatedMillis = 0
let finished = 0

const addReport = (report: Report): void => {
  for (const [name, count] of Object.entries(report.counts)) counts[name] = (counts[name] ?? 0) + count
  simulatedMillis += report.simulatedMillis
  for (const { message, seed } of report.failures) {
    failures.push(`${message}\nTo replay: npm run sim:replay -- --harness ${harness} --seed ${seed}`)
    // A long run may be interrupted before it ends.
    console.log(failures.at(-1))
  }
  finished += chunkSeeds
  if (finished % (25 * chunkSeeds) === 0) console.log(`${finished} seeds done, ${failures.length} failed`)
}

const work = (): Promise<void> =>
  new Promise((resolve, reject) => {
    // Nearly all allocations of a run are short-lived.
    const resourceLimits = { maxYoungGenerationSizeMb: 64 }
    const worker = new Worker(new URL("../../sim/worker/main.ts", import.meta.url), { resourceLimits })
    let watchdog: NodeJS.Timeout | undefined
    const end = (): void => {
      worker.removeAllListeners("exit")
      void worker.terminate().then(() => resolve())
    }
    const go = (): void => {
      clearTimeout(watchdog)
      const chunk = take()
      if (chunk === undefined) return end()
      watchdog = setTimeout(() => {
        reject(new Error(`one of the seeds ${chunk.from} to ${chunk.to} does not end`))
        end()
      }, chunkMillisMax)
      // The lint rule applies to browser windows.
      // oxlint-disable-next-line unicorn/require-post-message-target-origin
      return worker.postMessage(chunk)
    }
    worker.on("message", (report: Report) => {
      addReport(report)
      go()
    })
    worker.on("error", reject)
    worker.on("exit", () => reject(new Error("a run is deadlocked: no fiber can make progress")))
    go()
  })

/** With this many seeds, even the rarest count is expected to reach about ten. */
const coverageSeedsMin = 1_000

const timeoutMillis = 24 * 3_600_000

it(`Seeds ${from} to ${to} violate no invariant in the ${harness} harness`, async () => {
  const width = Math.min(availableParallelism(), Math.ceil((to - from + 1) / chunkSeeds))
  await Promise.all(Array.from({ length: width }, work))
  const { system, user } = process.cpuUsage()
  const simulated = Math.round(simulatedMillis / 1000)
  console.log([
    ...Object.entries(counts).map(([name, count]) => `${String(count).padStart(12)} ${name}`),
    `${simulated} simulated seconds on ${width} cores, ${Math.round(1e6 * simulated / (user + system))} per CPU second`
  ].join("\n"))
  assert(failures.length === 0, failures.join("\n\n"))
  if (harness !== "node" || to - from + 1 < coverageSeedsMin) return
  const expected = Object.keys(counts).filter((name) => !name.startsWith("intervention: "))
  assert.deepStrictEqual(expected.filter((name) => counts[name] === 0), [], "these never occurred")
}, timeoutMillis)
