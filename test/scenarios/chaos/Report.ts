/**
 * Formats the report of a chaos run: the requests, the injected faults, the checks and the findings.
 */
import type { Verdict } from "../../spec/history/Check.ts"
import type { Recorder } from "./load/Recorder.ts"
import { requests } from "./load/Summary.ts"
import type { Finding } from "./load/Verdict.ts"
import { type ActionCount, formatActions } from "./nemesis/Nemesis.ts"
import type { DelayedCalls } from "./nemesis/SlowDisks.ts"
import { gauges, type Watched } from "./Rising.ts"

export interface Chaos {
  readonly seed: string
  readonly minutes: number
  readonly nodes: number
  /** Why the network could not be partitioned, or null if it was. */
  readonly obstacle: string | null
  /** Why the disks could not be slowed, or null if they were. */
  readonly diskObstacle: string | null
  readonly delayedCalls: DelayedCalls
  /** How many corrupt logs and snapshots the nodes have rewritten. */
  readonly repairs: number
  readonly recorder: Recorder
  readonly actions: ReadonlyMap<string, ActionCount>
  /** How long it took to acquire every lock once more after the faults were healed. */
  readonly lastRoundMillis: number
  readonly verdict: Verdict
  readonly watched: Watched
  readonly findings: ReadonlyArray<Finding>
}

const findingsShownMax = 10

export const format = (run: Chaos): string =>
  [
    `${run.minutes} minutes, ${run.nodes} nodes${run.obstacle === null ? " in separate network namespaces" : ""}, ` +
    `seed ${run.seed}`,
    ...(run.obstacle === null ? [] : [`NO PARTITIONS WERE INJECTED: ${run.obstacle}`]),
    run.diskObstacle === null ? formatDelayed(run.delayedCalls) : `NO DISK FAULTS WERE INJECTED: ${run.diskObstacle}`,
    `The nodes repaired ${run.repairs} corrupt files`,
    "",
    ...requests(run.recorder),
    "",
    ...formatActions(run.actions),
    "",
    ...checks(run),
    "",
    ...gauges(run.watched),
    ...run.findings.slice(0, findingsShownMax).map(({ message, rule }) => `FOUND ${rule}: ${message}`),
    run.findings.length === 0 ? "Clean: nothing was found" : `BROKEN: ${run.findings.length} findings`
  ].join("\n")

const formatDelayed = ({ read, sync, write }: DelayedCalls): string =>
  `Disk faults delayed ${sync} syncs, ${write} writes and ${read} reads`

const checks = ({ findings, lastRoundMillis, recorder, verdict }: Chaos): ReadonlyArray<string> => {
  const found = (...rules: ReadonlyArray<string>) => findings.filter(({ rule }) => rules.includes(rule)).length
  const { grants, locks, operations, unknown } = verdict
  const orders = found("no order", "undecided")
  return [
    "Checked:",
    `  linearizability of ${operations} operations on ${locks} locks, ${unknown} of unknown outcome: ${orders} failed`,
    `  ${grants} tokens, unique and increasing: ${found("repeated token", "falling token")} wrong`,
    `  ${recorder.sessions} sessions, none expired early: ${found("lost session")} lost`,
    `  no grant for a run key follows its completion: ${found("run key")} wrong`,
    `  every request gets a valid response: ${found("unanswered request", "unexpected answer")} did not`,
    `  no node exits by itself: ${found("node ended by itself")} did`,
    `  every lock acquired again after the faults, within ${(lastRoundMillis / 1_000).toFixed(1)} s`
  ]
}
