/**
 * The load of one case, which every system's load generator implements with that system's client library. All clients
 * know all nodes.
 *
 * A generator takes `Load` as its only argument, in JSON. It starts the holders and the acquires, and prints one line
 * after `healthyMillis`. The line `fault` sets its clock to zero, and it responds to `report` with a `Report`.
 */
import { Schema } from "effect"

export const settings = {
  /** Each holder has its own client, and holds one lock. They start evenly spaced, so their renewals are spread out. */
  holderTtlSeconds: Array.from({ length: 100 }, (_, at) => at % 2 === 0 ? 5 : 15),
  /** Each of these clients acquires and releases a new lock at every interval, even if earlier acquires are pending. */
  clients: 10,
  intervalMillis: 100,
  /** The clients first run as fast as they can, or the JIT compiler's warm-up would inflate the healthy latency. */
  warmUpMillis: 2_500,
  healthyMillis: 5_000
}

export type Load = typeof settings & { readonly addresses: ReadonlyArray<string> }

const Acquire = Schema.Struct({
  client: Schema.Int,
  /** Milliseconds since the fault began. */
  startedAt: Schema.Finite,
  /** Null if the acquire failed or is still pending. */
  grantedAt: Schema.NullOr(Schema.Finite)
})
export type Acquire = typeof Acquire.Type

export const Report = Schema.Struct({
  /** The TTL of each holder that lost its lock. */
  lostTtlSeconds: Schema.Array(Schema.Int),
  acquires: Schema.Array(Acquire)
})
export type Report = typeof Report.Type
