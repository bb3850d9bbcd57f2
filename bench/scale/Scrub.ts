/**
 * Measures a scrub of an idle node with a large state, and a rewrite of its log.
 * The CPU time includes the node's idle work.
 */
import { Effect } from "effect"
import { closeSync, openSync, statSync, writeSync } from "node:fs"
import { join } from "node:path"
import { settings } from "../../src/config/Settings.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"
import * as NodeProbe from "../../test/support/NodeProbe.ts"
import * as Probe from "../probe/Probe.ts"
import * as BatchClient from "./BatchClient.ts"
import * as Sessions from "./Sessions.ts"

export interface Results {
  readonly locks: number
  readonly seconds: number
  readonly pauseMillisMax: number
  readonly cpuSeconds: number
  readonly logBytes: number
  /** How long the node acknowledged nothing. Includes its ordinary writes during one scrub. */
  readonly rewriteSeconds: number
  readonly rewritePauseMillisMax: number
}

/** Long enough for a restarted node to become idle before its first scrub. */
const intervalMillis = 40_000
const pollMillis = 250

/** A checkpoint can restore the header before the next scrub. The descriptor keeps referring to the old file. */
const keepHeaderCorrupt = (path: string) =>
  Effect.acquireUseRelease(
    Effect.sync(() => openSync(path, "r+")),
    (fd) => Effect.forever(Effect.delay(Effect.sync(() => writeSync(fd, "corrupt", 0)), pollMillis)),
    (fd) => Effect.sync(() => closeSync(fd))
  )

export const measure = Effect.fnUntraced(function*(locks: number, sessions: number) {
  const [probe] = yield* Probe.make(1)
  const { leader: node } = yield* Cluster.caughtUp(yield* Cluster.make([probe!.site]))
  yield* Effect.scoped(Effect.gen(function*() {
    const client = yield* BatchClient.make(Cluster.addressesOf([node])[0]!)
    yield* Sessions.hold(client, yield* Sessions.open(client, sessions, Sessions.longTtlMillis), locks / sessions)
  }))
  // A snapshot on request would compact the log, and a rewrite of a long log is the worst case.
  yield* node.kill("SIGTERM")
  const { pid } = yield* node.startWith([`--scrub-interval-millis=${intervalMillis}`, "--log-level=debug"])
  yield* Effect.andThen(Effect.sleep(intervalMillis - 500), probe!.pauses)
  const [startedAt, cpuBefore] = [performance.now(), cpuMicrosOf([pid]) ?? Number.NaN]
  // A scrape of the metrics scans every lock, so none may fall into a measurement.
  const logs = (text: string) => Effect.repeat(Effect.sleep(pollMillis), { until: () => node.said().includes(text) })
  yield* logs("scrubbed the data directory")
  const seconds = (performance.now() - startedAt) / 1000
  const cpuSeconds = ((cpuMicrosOf([pid]) ?? Number.NaN) - cpuBefore) / 1e6
  const { maxMs } = yield* probe!.pauses
  const log = join(node.dataDir, "log.sqlite")
  const [logBytes, writeSeconds] = [statSync(log).size, NodeProbe.metric(node, "log_append_duration_seconds_sum")]
  const writtenBefore = yield* writeSeconds
  yield* Effect.forkScoped(keepHeaderCorrupt(log))
  yield* Effect.andThen(probe!.pauses, logs("rewrote the corrupt log"))
  const rewritePauseMillisMax = (yield* probe!.pauses).maxMs
  const rewriteSeconds = (yield* writeSeconds) - writtenBefore
  const results: Results = {
    locks,
    seconds,
    cpuSeconds,
    pauseMillisMax: maxMs,
    logBytes,
    rewriteSeconds,
    rewritePauseMillisMax
  }
  return results
}, Effect.scoped)

/** The fraction of one core that scrubs use at the default interval. */
export const coreShare = ({ cpuSeconds, seconds }: Results): number =>
  cpuSeconds / (seconds + settings.scrubIntervalMillis.fallback / 1000)

export const rowsOf = (results: Results) => {
  const { cpuSeconds, locks, logBytes, pauseMillisMax, rewritePauseMillisMax, rewriteSeconds, seconds } = results
  return [
    [`scrub of ${locks.toLocaleString("en")} locks`, `${seconds.toFixed(0)} s (${cpuSeconds.toFixed(1)} s of CPU)`],
    ["  longest pause during a scrub", `${pauseMillisMax.toFixed(0)} ms`],
    ["  CPU use of scrubs at the default interval", `${(100 * coreShare(results)).toFixed(2)} % of a core`],
    [`  time to rewrite its log of ${(logBytes / 2 ** 20).toFixed(0)} MiB`, `${rewriteSeconds.toFixed(1)} s`],
    ["  longest pause until the end of that rewrite", `${rewritePauseMillisMax.toFixed(0)} ms`]
  ] as const
}
