/** Syncs the customer on each line of the input. After SIGTERM, prints the number of samples of each time series. */
import { metrics } from "@opentelemetry/api"
import { MeterProvider, MetricReader } from "@opentelemetry/sdk-metrics"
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
process.once("SIGTERM", () => {
  input.close()
  void locks.close()
})
for await (const customer of input) {
  const result = withLock(`customers/${customer}`, { wait: 0 }, (held) => syncCustomer(customer, held))
  console.error(await result.catch(String))
}

const { resourceMetrics: { scopeMetrics } } = await reader.collect()
for (const { dataPoints, descriptor } of scopeMetrics.flatMap((scope) => scope.metrics)) {
  for (const { attributes, value } of dataPoints) {
    console.log([descriptor.name, ...Object.values(attributes), typeof value === "number" ? value : value.count].join())
  }
}
