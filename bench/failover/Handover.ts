/**
 * Measures the write pause during a leadership transfer: the longest gap between two acknowledged writes, from just
 * before the request until every node has acknowledged a write sent after the response. The reference is the longest
 * gap in a preceding interval without a transfer.
 */
import { Effect } from "effect"
import * as Cluster from "../../test/support/Cluster.ts"
import { type Distribution, distribution, formatMillis, histogram } from "../../test/support/Distribution.ts"
import { nowMillis } from "../../test/support/Now.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import { until } from "../../test/support/Until.ts"
import * as Machine from "../lib/Machine.ts"
import * as Writers from "./Writers.ts"

export interface Handover {
  readonly from: string
  readonly to: string
  readonly pauseMillis: number
  /** The longest gap between acknowledged writes in the interval before the transfer. */
  readonly usualMillis: number
  /** The latency of the transfer request. */
  readonly answeredMillis: number
  /** The status of each write that did not return 200. */
  readonly failed: ReadonlyArray<number>
}

export interface Handovers {
  readonly fault: "transfer"
  readonly machine: Machine.Machine
  readonly load: { readonly before: number; readonly after: number }
  readonly pause: Distribution
  readonly usual: Distribution
  readonly isMet: boolean
  readonly trials: ReadonlyArray<Handover>
}

const boundMillis = 20
/** A transfer waits for three syncs: the last entry, the vote, and the new leader's first entry. */
const gapsMax = 3
const intervalMillis = 300

/** Runs `count` transfers on a new cluster. */
export const measure = Effect.fnUntraced(function*(count: number) {
  const nodes = yield* Cluster.make(Array.from({ length: 3 }, () => Cluster.loopback))
  const before = Machine.load()
  const trials: Array<Handover> = []
  for (let done = 0; done < count; done++) {
    yield* Cluster.caughtUp(nodes)
    yield* Machine.quiet
    trials.push(yield* Effect.scoped(handOver(nodes)))
  }
  const pause = distribution(trials.map(({ pauseMillis }) => pauseMillis))
  const usual = distribution(trials.map(({ usualMillis }) => usualMillis))
  return {
    fault: "transfer",
    machine: Machine.machine(),
    load: { before, after: Machine.load() },
    pause,
    usual,
    isMet: pause.p90 <= Math.max(boundMillis, gapsMax * usual.p90),
    trials
  } satisfies Handovers as Handovers
}, Effect.scoped)

const handOver = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>) {
  const [first, ...others] = nodes
  if (first === undefined) return yield* Effect.die(new Error("no node"))
  const { leader } = yield* Cluster.caughtUp(nodes)
  const writers = yield* Writers.make([first, ...others])
  yield* Effect.forEach(nodes, writers.start)
  yield* Effect.sleep(intervalMillis)
  const baselineFrom = nowMillis()
  yield* Effect.sleep(intervalMillis)
  const requestedAt = nowMillis()
  const { body, status } = yield* Effect.orDie(leader.request("POST", "/cluster/leader/transfer", {}))
  const completedAt = nowMillis()
  if (status !== 200) return yield* Effect.die(new Error(`a transfer returned ${status}: ${JSON.stringify(body)}`))
  const served = yield* until(
    "every node acknowledges writes",
    Effect.sync(() => servedAt(writers, nodes, completedAt))
  )
  return {
    from: leader.nodeId,
    to: String(body["leaderId"]),
    pauseMillis: longestPause(writers, requestedAt, served),
    usualMillis: longestPause(writers, baselineFrom, requestedAt),
    answeredMillis: completedAt - requestedAt,
    failed: writers.writes.filter((write) => write.completedAt >= requestedAt && write.status !== 200)
      .map((write) => write.status)
  } satisfies Handover as Handover
})

/** Returns the time by which every node had acknowledged a write sent after `after`, or null if one has not yet. */
const servedAt = ({ writes }: Writers.Writers, nodes: ReadonlyArray<TestNode>, after: number): number | null => {
  const firsts = nodes.map(({ nodeId }) =>
    writes.find(({ node, sentAt, status }) => node === nodeId && sentAt >= after && status === 200)?.completedAt ??
      Infinity
  )
  const last = Math.max(...firsts)
  return last === Infinity ? null : last
}

const longestPause = ({ writes }: Writers.Writers, from: number, to: number): number => {
  const acknowledged = writes.filter(({ status }) => status === 200).map(({ completedAt }) => completedAt)
  const before = acknowledged.findLast((at) => at < from) ?? from
  const timestamps = [before, ...acknowledged.filter((at) => at >= from && at <= to)]
  return Math.max(...timestamps.slice(1).map((at, position) => at - (timestamps[position] ?? at)))
}

export const format = ({ isMet, load, machine, pause, trials, usual }: Handovers): string => {
  const failed = trials.flatMap((trial) => trial.failed)
  return [
    `${trials.length} calls of POST /cluster/leader/transfer; three nodes at default settings and their clients ` +
    "on one machine:",
    `${machine.cores} cores (${machine.cpu}), ${machine.memoryGiB} GiB, Node ${machine.node}; ` +
    `load average ${load.before.toFixed(2)} before, ${load.after.toFixed(2)} after`,
    "",
    "Longest gap between two acknowledged writes of three clients,",
    line("during the transfer", pause),
    line("in the 300 ms before it", usual),
    "",
    ...histogram(trials.map(({ pauseMillis }) => pauseMillis), bars),
    "",
    failed.length === 0
      ? "Every write returned 200."
      : `Some writes returned ${failed.join(", ")}; all others returned 200.`,
    `${isMet ? "Met" : "MISSED"}: p90 ${
      formatMillis(pause.p90)
    }, at most ${boundMillis} ms (the target), or ${gapsMax} times the gap on ` +
    "this machine without a transfer"
  ].join("\n")
}

const bars = Array.from({ length: 12 }, (_, position) => Math.round((position + 1) * boundMillis / 10))

const line = (what: string, { max, min, p50, p90, p99 }: Distribution): string =>
  `  ${what.padEnd(36)} min ${formatMillis(min)}, p50 ${formatMillis(p50)}, p90 ${formatMillis(p90)}, ` +
  `p99 ${formatMillis(p99)}, max ${formatMillis(max)}`
