/**
 * A worker thread of `npm run sim`. It runs ranges of seeds and reports the results, with the seed and message of each
 * failure.
 */
import { parentPort } from "node:worker_threads"
import type { Chunk, Report } from "../Chunk.ts"
import * as Harness from "../Harness.ts"

parentPort?.on("message", (chunk: Chunk) => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- the rule applies to browser windows
  void run(chunk).then((report) => parentPort?.postMessage(report))
})

const run = async ({ harness, from, to }: Chunk): Promise<Report> => {
  const counts: Record<string, number> = {}
  const failures: Array<Report["failures"][number]> = []
  let simulatedMillis = 0
  for (let seed = from; seed <= to; seed++) {
    try {
      // oxlint-disable-next-line no-await-in-loop -- each worker has one core
      const ran = await Harness.run(Harness.drawScenario(harness, seed))
      simulatedMillis += ran.simulatedMillis
      for (const [name, count] of Object.entries(ran.counts)) counts[name] = (counts[name] ?? 0) + count
    } catch (error) {
      failures.push({ seed, message: error instanceof Error ? error.message : String(error) })
    }
  }
  return { counts, failures, simulatedMillis }
}
