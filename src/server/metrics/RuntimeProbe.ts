/**
 * Process-level measurements (CPU, memory and event loop lag). Available only when the CLI runs the node, because an
 * embedded node does not own its process.
 */
import { Context } from "effect"

export interface RuntimeReading {
  readonly startedAtSeconds: number
  readonly cpuSeconds: number
  readonly residentBytes: number
  readonly heapUsedBytes: number
  readonly heapTotalBytes: number
  readonly heapLimitBytes: number
  readonly externalBytes: number
  /** Event loop lag over the last one to two minutes. Reading the value does not reset it. */
  readonly lagSeconds: { readonly p50: number; readonly p99: number; readonly max: number }
}

export class RuntimeProbe
  extends Context.Service<RuntimeProbe, () => RuntimeReading | null>()("server/metrics/RuntimeProbe")
{}
