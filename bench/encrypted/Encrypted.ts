/**
 * Measures TLS overhead by interleaving runs on two clusters: one with a cluster key, whose clients also use TLS, and
 * one without. Both stay up throughout, so that they are equally warm.
 */
import { Console, Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../src/net/ClusterKeyFile.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import { ratio, type Spread, spread } from "../lib/Measured.ts"
import { evaluate, type Verdict } from "../lib/Verdict.ts"
import * as Workload from "../workload/Workload.ts"

export interface Options {
  readonly workers: ReadonlyArray<number>
  readonly seconds: number
  readonly runs: number
}

/** The paired runs for one number of workers. */
export interface Point {
  readonly workers: number
  readonly plain: ReadonlyArray<Workload.Run>
  readonly encrypted: ReadonlyArray<Workload.Run>
}

export const measure = Effect.fnUntraced(function*({ runs, seconds, workers: counts }: Options) {
  const keyFile = join(yield* tempDir, "cluster.pem")
  writeFileSync(keyFile, format([newKey([])]), { mode: 0o600 })
  const plain = yield* workloadOn([], {})
  const encrypted = yield* workloadOn([`--cluster-key-file=${keyFile}`], { HOLDFAST_CLUSTER_KEY_FILE: keyFile })
  const points = counts.map((workers) => ({
    workers,
    plain: Array.of<Workload.Run>(),
    encrypted: Array.of<Workload.Run>()
  }))
  for (let run = 1; run <= runs; run++) {
    for (const point of points) {
      const load = { kind: "closed", workers: point.workers, seconds, hot: false } as const
      const without = yield* plain.run(load)
      const within = yield* encrypted.run(load)
      point.plain.push(without)
      point.encrypted.push(within)
      yield* Console.error(
        `${run}/${runs} ${point.workers} workers: ${describeRun(without)} plain, ${describeRun(within)} encrypted`
      )
    }
  }
  return points satisfies ReadonlyArray<Point>
}, Effect.scoped)

const workloadOn = Effect.fnUntraced(function*(flags: ReadonlyArray<string>, env: Readonly<Record<string, string>>) {
  const nodes = yield* Cluster.make(Array.from({ length: 3 }, () => Cluster.loopback), flags)
  yield* Cluster.caughtUp(nodes)
  const workload = yield* Workload.make(Cluster.addressesOf(nodes), () => Cluster.pidsOf(nodes), env)
  yield* Workload.warmUp(workload, warmUpSeconds)
  return workload
})

const warmUpSeconds = 3

const describeRun = ({ p50Ms, perSecond }: Workload.Run) => `${perSecond.toFixed(0)}/s and p50 ${p50Ms} ms`

export const verdicts = (points: ReadonlyArray<Point>): ReadonlyArray<Verdict> =>
  points.map(({ encrypted, plain, workers }) =>
    workers === 1
      ? evaluate("1 worker: p50 acquire latency added by TLS, in ms", more(plain, encrypted), { atMost: 0.15 })
      : evaluate(
        `${workers} workers: throughput with TLS / without`,
        ratio(encrypted.map(({ perSecond }) => perSecond), plain.map(({ perSecond }) => perSecond)),
        { atLeast: 0.85 }
      )
  )

const more = (plain: ReadonlyArray<Workload.Run>, encrypted: ReadonlyArray<Workload.Run>): Spread =>
  spread(encrypted.map(({ p50Ms }, run) => p50Ms - (plain[run]?.p50Ms ?? Number.NaN)))
