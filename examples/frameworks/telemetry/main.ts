/**
 * Works under the lock that each line of the input names. After SIGTERM, prints the number of samples of each time
 * series, and the last bucket boundary. The line "close" closes the client under running work, which must not count as
 * a loss.
 */
import { metrics } from "@opentelemetry/api"
import { type Histogram, MeterProvider, MetricReader } from "@opentelemetry/sdk-metrics"
import type { Work } from "holdfast/promise"
import { createInterface } from "node:readline"
import { locks } from "../locks.ts"
import { syncCustomer } from "../work.ts"

const reader = new class extends MetricReader {
  protected async onForceFlush(): Promise<void> {}
  protected async onShutdown(): Promise<void> {}
}()
metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }))
const { withLock } = await import("./measured.ts")

const input = createInterface({ input: process.stdin })
const stopping = new AbortController()
const stop = () => {
  input.close()
  stopping.abort()
}
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, stop)
for await (const name of input) {
  const sync: Work<unknown> = (held) => name === "close" ? locks.close() : syncCustomer(name.split(/[/:]/)[1]!, held)
  console.error(await withLock(name, { wait: 0, signal: stopping.signal }, sync).catch(String))
}
await locks.close()

const { resourceMetrics: { scopeMetrics } } = await reader.collect()
for (const { dataPoints, descriptor } of scopeMetrics.flatMap((scope) => scope.metrics)) {
  for (const { attributes, value } of dataPoints) {
    const values = typeof value === "number" ? [value] : [value.count, (value as Histogram).buckets.boundaries.at(-1)]
    console.log([descriptor.name, ...Object.values(attributes), ...values].join())
  }
}
