/**
 * Renders samples in the Prometheus text format. Each scrape fills a new registry, so obsolete series, such as those
 * of a removed peer, disappear.
 */
import { Context, Metric } from "effect"
import { PrometheusMetrics } from "effect/observability"
import type { Histogram } from "../../node/metrics/Histogram.ts"

type Labels = Readonly<Record<string, string>>

/**
 * A set of metric samples for one scrape. Names follow the Prometheus conventions: base units, and a `_total` suffix
 * for counters.
 */
export class Exposition {
  readonly #context = Context.make(Metric.MetricRegistry, new Map())

  /** Adds a counter: a value that never decreases while the process runs. */
  counter(name: string, description: string, value: number, attributes: Labels = {}): void {
    const metric = Metric.counter(name, { description, attributes, incremental: true })
    Metric.registerUnsafe(metric, this.#context, constant({ count: value, incremental: true }))
  }

  gauge(name: string, description: string, value: number, attributes: Labels = {}): void {
    const metric = Metric.gauge(name, { description, attributes })
    Metric.registerUnsafe(metric, this.#context, constant({ value }))
  }

  histogram(name: string, description: string, of: Histogram, attributes: Labels = {}): void {
    const metric = Metric.histogram(name, { description, attributes, boundaries: of.bounds })
    const buckets = of.cumulative().map(([bound, count]): [number, number] => [bound, count])
    const { count, sum } = of
    Metric.registerUnsafe(metric, this.#context, constant({ buckets, count, sum, min: 0, max: 0 }))
  }

  get text(): string {
    return PrometheusMetrics.formatUnsafe(this.#context, { prefix: "holdfast" })
  }
}

const noop = () => {}

/** Creates metric hooks that return a fixed state and ignore updates. */
const constant = <State>(state: State) => ({ get: () => state, update: noop, modify: noop })
