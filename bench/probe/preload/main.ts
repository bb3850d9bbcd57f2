/**
 * The code that `Probe` preloads into a process. It handles one request per connection to its socket, does not keep the
 * process alive, and is inactive unless `BENCH_PROBE` names a socket.
 */
import { existsSync, rmSync, writeFileSync } from "node:fs"
import { Session } from "node:inspector/promises"
import { createServer } from "node:net"
import { monitorEventLoopDelay, PerformanceObserver } from "node:perf_hooks"
import { isMainThread } from "node:worker_threads"
import type { Pauses, ProbeRequest } from "../Probe.ts"

/** A histogram of the time between event loop ticks, at the finest available resolution. */
const delay = monitorEventLoopDelay({ resolution: 1 })
const session = new Session()
let collectorMaxMs = 0

const collections = new PerformanceObserver((list) => {
  for (const { duration } of list.getEntries()) collectorMaxMs = Math.max(collectorMaxMs, duration)
})

const pauses = (): Pauses => {
  const millis = (percent: number) => delay.percentile(percent) / 1e6
  const result = { p50Ms: millis(50), p99Ms: millis(99), maxMs: delay.max / 1e6, collectorMaxMs }
  delay.reset()
  collectorMaxMs = 0
  return result
}

const profileStart = async () => {
  session.connect()
  await session.post("Profiler.enable")
  await session.post("Profiler.setSamplingInterval", { interval: sampleMicros })
  await session.post("Profiler.start")
}

const sampleMicros = 200

const profileStop = async (path: string) => {
  const { profile } = await session.post("Profiler.stop")
  session.disconnect()
  writeFileSync(path, JSON.stringify(profile))
}

const respond = async (request: ProbeRequest): Promise<object> => {
  if (request.ask === "pauses") return pauses()
  await (request.ask === "profileStart" ? profileStart() : profileStop(request.path))
  return {}
}

/** The launcher sets the heap limit by replacing its process, which a pending signal of the profiler would kill. */
const isFinalProcess = process.execArgv.some((flag) => flag.startsWith("--max-old-space-size"))

const path = process.env["BENCH_PROBE"]
// A node's other threads load this module too, and would take over the socket.
if (path !== undefined && isMainThread) {
  if (isFinalProcess && existsSync(`${path}.profile`)) await profileStart()
  delay.enable()
  collections.observe({ entryTypes: ["gc"] })
  rmSync(path, { force: true })
  createServer({ allowHalfOpen: true }, (socket) => {
    let text = ""
    socket.setEncoding("utf8").on("data", (some: string) => text += some)
    const failed = (error: unknown) => ({ failed: String(error) })
    socket.on("end", async () => socket.end(JSON.stringify(await respond(JSON.parse(text)).catch(failed))))
  }).listen(path).unref()
}
