/**
 * Preloaded into the node under test. Writes `pause MILLIS HEAP_MB` to stderr whenever the main thread has used much
 * CPU time between two runs of a timer, which is how long it has delayed a heartbeat on an idle machine.
 */
import { getHeapStatistics } from "node:v8"

const reportedMillisMin = 5

const cpuMillis = (): number => {
  const { system, user } = process.threadCpuUsage()
  return (system + user) / 1_000
}

let previous = cpuMillis()

setInterval(() => {
  const millis = cpuMillis() - previous
  previous += millis
  if (millis < reportedMillisMin) return
  process.stderr.write(`pause ${millis.toFixed(0)} ${(getHeapStatistics().used_heap_size / 2 ** 20).toFixed(0)}\n`)
}, 1).unref()
