/**
 * Measures one node's share of a replica comparison: hashing a large state at the production pace. It runs in this
 * process, and measures pauses in CPU time, so other load on the machine hardly affects the results.
 */
import { Effect } from "effect"
import { settings } from "../../src/config/Settings.ts"
import { plain } from "../../src/lock/AcquireParams.ts"
import { LockName, RequestId, SessionHash } from "../../src/lock/Identifiers.ts"
import type { LockCommand } from "../../src/lock/LockCommand.ts"
import { type LockTable, makeLockTable } from "../../src/lock/LockTable.ts"
import { hashOf } from "../../src/node/comparison/StateHash.ts"

export interface Results {
  readonly locks: number
  readonly seconds: number
  /** The longest time for which the main loop could not run. */
  readonly pauseMillisMax: number
  readonly cpuSeconds: number
  /** The fraction of one core that comparisons use at the default interval. */
  readonly coreShare: number
}

export const measure = Effect.fnUntraced(function*(locks: number, sessions: number) {
  const table = tableOf(locks, sessions)
  const [startedAt, cpuBefore] = [performance.now(), process.cpuUsage()]
  let [pauseMillisMax, markedAt] = [0, threadMillis()]
  // The thread is idle between blocks, so the CPU time between two marks belongs to one block.
  const mark = () => {
    const now = threadMillis()
    pauseMillisMax = Math.max(pauseMillisMax, now - markedAt)
    markedAt = now
  }
  const { end, next } = table.snapshot()
  yield* hashOf({ end, next: () => (mark(), next()) })
  mark()
  const { system, user } = process.cpuUsage(cpuBefore)
  const [seconds, cpuSeconds] = [(performance.now() - startedAt) / 1000, (system + user) / 1e6]
  const coreShare = cpuSeconds / (seconds + settings.compareIntervalMillis.fallback / 1000)
  return { locks, seconds, pauseMillisMax, cpuSeconds, coreShare } satisfies Results as Results
})

export const rowsOf = (
  { coreShare, locks, pauseMillisMax, seconds }: Results
): ReadonlyArray<readonly [string, string]> => [
  [`replica comparison of ${locks.toLocaleString("en")} locks`, `${seconds.toFixed(0)} s`],
  ["longest pause during a comparison", `${pauseMillisMax.toFixed(0)} ms`],
  ["CPU use of comparisons at the default interval", `${(100 * coreShare).toFixed(1)} % of a core`]
]

const threadMillis = (): number => {
  const { system, user } = process.threadCpuUsage()
  return (system + user) / 1000
}

const tableOf = (locks: number, sessions: number): LockTable => {
  const table = makeLockTable()
  const hashes = Array.from({ length: sessions }, (_, at) => SessionHash.make(String(at).padEnd(43, "x")))
  let requests = 0
  const request = () => RequestId.make(`node1/3f9a1c7e52b0/${requests += 1}`)
  const apply = (command: LockCommand) => table.apply(0, [command])
  for (const session of hashes) {
    apply({ _tag: "OpenSession", request: request(), session, ttlMs: 60_000, label: "bench" })
  }
  for (let at = 0; at < locks; at++) {
    const [lock, session] = [LockName.make(`jobs/nightly/${at}`), hashes[at % sessions]!]
    apply({ _tag: "Acquire", request: request(), lock, session, owner: "", params: plain, waitMs: 0 })
  }
  return table
}
