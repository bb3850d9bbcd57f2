/**
 * Counts how often each fault took effect and each rare branch was reached. A count that stays zero over many runs
 * shows that the simulation no longer tests something.
 */
import { Cause, Logger } from "effect"
import { nodeFaultKinds } from "./NodeScenario.ts"
import type { ViolationLog } from "./ViolationLog.ts"

/** The branches that a node reports in its log, by the start of the message. */
const logged = {
  snapshotFetches: "fetching a snapshot from",
  failedSnapshots: "failed to write a snapshot",
  resumedWrites: "disk space is available again",
  logRewrites: "rewrote the corrupt log",
  snapshotRewrites: "rewrote the corrupt snapshot",
  automaticRejoins: "rejoined, and set the corrupt data aside",
  divergenceRepairs: "repaired this node's state",
  leaderPlacements: "transferring leadership to",
  shutdownTransfers: "transferring leadership before shutdown",
  memoryRejections: "the memory limit is reached"
}

/** These are too rare to occur in every batch of runs. */
const interventions = [
  "intervention: outdated peers",
  "intervention: removed node with a longer log",
  "intervention: removed node with too few known voters"
] as const

const names = [
  ...interventions,
  ...nodeFaultKinds.map((kind) => `fault ${kind}` as const),
  ...Object.keys(logged) as Array<keyof typeof logged>,
  ...["commits", "grants", "elections", "matchingHashes", "reads", "changes", "restores"] as const,
  ...["kills", "brokenDisks", "lostDisks", "corruptDisks", "interruptedRepairs", "repairedMajorities"] as const,
  ...["stale: behind", "stale: leaderless", "stale: diverged"] as const,
  ...["visits", "sessionless", "redisLocks", "etcdLocks", "cancellations", "losses", "closedClients"] as const,
  ...["redisLocksByKey", "etcdLocksByKey"] as const,
  ...["rpcMessages", "streamMessages", "httpRequests", "balancedConnections", "gatewayRejections"] as const,
  ...["pauses", "clientPartitions", "linksEnded", "lateRequests"] as const,
  ...["accessChanges", "grantsByKey", "denials", "revokedKeyUses", "foreignUses", "keyRotations"] as const
]

export type NodeStats = Record<typeof names[number], number>

export const emptyStats = (): NodeStats => Object.fromEntries(names.map((name) => [name, 0])) as NodeStats

/** A logger that counts branches, and treats an internal error as a violation. */
export const loggerOf = (stats: NodeStats, violations: ViolationLog) =>
  Logger.make(({ cause, message }) => {
    const text = String(message)
    if (text.startsWith("Internal error")) violations.report(`${text}: ${Cause.pretty(cause)}`)
    for (const [name, start] of Object.entries(logged)) if (text.startsWith(start)) stats[name as keyof NodeStats] += 1
  })
