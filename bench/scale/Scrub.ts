/**
 * Measures one scrub of an idle node with a large state. The CPU time includes the node's idle work.
 */
import { Effect } from "effect"
import { settings } from "../../src/config/Settings.ts"
import * as BenchCluster from "../lib/BenchCluster.ts"
import { cpuMicrosOf } from "../lib/CpuTime.ts"
import * as Probe from "../probe/Probe.ts"
import * as BatchClient from "./BatchClient.ts"
import * as NodeProbe from "./NodeProbe.ts"
import * as Sessions from "./Sessions.ts"

export interface Results {
  readonly locks: number
  readonly seconds: number
  readonly pauseMillisMax: number
  readonly cpuSeconds: number
}

/** Long enough for a restarted node to become idle before its first scrub. */
const intervalMillis = 15_000
const pollMillis = 2_000

export const measure = Effect.fnUntraced(function*(locks: number, sessions: number) {
  const [probe] = yield* Probe.make(1)
  const { leader: node } = yield* BenchCluster.caughtUp(yield* BenchCluster.make([probe!.site]))
  yield* Effect.scoped(Effect.gen(function*() {
    const client = yield* BatchClient.make(BenchCluster.addressesOf([node])[0]!)
    yield* Sessions.hold(client, yield* Sessions.open(client, sessions, Sessions.longTtlMillis), locks / sessions)
  }))
  yield* node.request("POST", "/cluster/snapshot")
  yield* node.kill("SIGKILL")
  const { pid } = yield* node.startWith([`--scrub-interval-millis=${intervalMillis}`])
  yield* Effect.andThen(Effect.sleep(intervalMillis - 500), probe!.pauses)
  const [startedAt, cpuBefore] = [performance.now(), cpuMicrosOf([pid]) ?? Number.NaN]
  const scrubs = Effect.delay(NodeProbe.metric(node, "scrubs_total"), pollMillis)
  yield* Effect.repeat(scrubs, { while: (count) => count === 0 })
  return {
    locks,
    seconds: (performance.now() - startedAt) / 1000,
    cpuSeconds: ((cpuMicrosOf([pid]) ?? Number.NaN) - cpuBefore) / 1e6,
    pauseMillisMax: (yield* probe!.pauses).maxMs
  } satisfies Results as Results
}, Effect.scoped)

export const rowsOf = ({ cpuSeconds, locks, pauseMillisMax, seconds }: Results) => {
  const share = cpuSeconds / (seconds + settings.scrubIntervalMillis.fallback / 1000)
  return [
    [`scrub of ${locks.toLocaleString("en")} locks`, `${seconds.toFixed(0)} s (${cpuSeconds.toFixed(1)} s of CPU)`],
    ["  longest pause during a scrub", `${pauseMillisMax.toFixed(0)} ms`],
    ["  CPU use of scrubs at the default interval", `${(100 * share).toFixed(2)} % of a core`]
  ] as const
}
