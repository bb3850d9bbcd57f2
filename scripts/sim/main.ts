/**
 * `npm run sim -- --seeds N [--from S] [--harness NAME]` runs N seeds on all CPU cores. It prints the combined
 * statistics and every seed that violated an invariant, and fails if there is one.
 */
import { availableParallelism } from "node:os"
import { Worker } from "node:worker_threads"
import { optionsOf, usageError } from "../CommandLine.ts"
import { type Chunk, isHarness, type Report } from "./Chunk.ts"

const usage = "npm run sim -- --seeds N [--from S] [--harness core|node|slow-node|divergence|corruption], " +
  "where N and S are positive integers"

const { values } = optionsOf(usage, {
  options: {
    seeds: { type: "string", default: "500" },
    from: { type: "string", default: "1" },
    harness: { type: "string", default: "core" }
  }
})
const { harness } = values
const from = Number(values.from)
const to = from + Number(values.seeds) - 1
if (
  !Number.isSafeInteger(from) || !Number.isSafeInteger(to) || to < from || !isHarness(harness)
) {
  usageError(usage)
}

const chunkSeeds = harness === "core" ? 50 : 4
let next = from
const take = (): Chunk | undefined => {
  if (next > to) return undefined
  const chunk: Chunk = { harness, from: next, to: Math.min(to, next + chunkSeeds - 1) }
  next = chunk.to + 1
  return chunk
}

const counts: Record<string, number> = {}
let failures = 0
let simulatedMillis = 0

const addReport = (report: Report): void => {
  for (const [name, count] of Object.entries(report.counts)) counts[name] = (counts[name] ?? 0) + count
  simulatedMillis += report.simulatedMillis
  failures += report.failures.length
  for (const { message } of report.failures) console.log(message)
}

const work = (): Promise<void> =>
  new Promise((resolve, reject) => {
    // Nearly all allocations of a run are short-lived.
    const resourceLimits = { maxYoungGenerationSizeMb: 64 }
    const worker = new Worker(new URL("worker/main.ts", import.meta.url), { resourceLimits })
    const end = (): void => {
      worker.removeAllListeners("exit")
      void worker.terminate().then(() => resolve())
    }
    const go = (): void => {
      const chunk = take()
      if (chunk === undefined) end()
      // The lint rule applies to browser windows.
      // oxlint-disable-next-line unicorn/require-post-message-target-origin
      else worker.postMessage(chunk)
    }
    worker.on("message", (report: Report) => {
      addReport(report)
      go()
    })
    worker.on("error", reject)
    worker.on("exit", () => reject(new Error("a run is deadlocked: no fiber can make progress")))
    go()
  })

const startedAt = performance.now()
const width = Math.min(availableParallelism(), Math.ceil((to - from + 1) / chunkSeeds))
await Promise.all(Array.from({ length: width }, work))

const seconds = (performance.now() - startedAt) / 1000
const { system, user } = process.cpuUsage()
const cpuSeconds = (user + system) / 1e6
const simulated = Math.round(simulatedMillis / 1000)
for (const [name, count] of Object.entries(counts)) console.log(`${String(count).padStart(12)} ${name}`)
console.log(
  `seeds ${from} to ${to}: ${failures} failed; ${simulated} simulated seconds in ${seconds.toFixed(1)} s ` +
    `on ${width} cores, ${Math.round(simulated / cpuSeconds)} per CPU second`
)
if (failures > 0) {
  if (harness === "core") console.log("`npm run sim:replay -- --seed N --shrink` shrinks a failing run and prints it")
  process.exitCode = 1
}
