/** Builds the overview of a cluster of three nodes, with any faults. */
import type { NodeInOverview, NodeView } from "../../src/api/ClusterOverview.ts"

type Links = ReadonlyArray<readonly [from: string, to: string]>

const ids = ["node1", "node2", "node3"]
export const uptimeMs = 600_000

/** Deviations from a healthy cluster in which node3 is the leader in term 2. */
export interface Scenario {
  readonly down?: ReadonlyArray<string>
  readonly cuts?: Links
  readonly unlinked?: Links
  /** How long ago the links of a node last changed. The default is one minute. */
  readonly linkMs?: Readonly<Record<string, number>>
  readonly lagEntries?: number
  readonly views?: Readonly<Record<string, Partial<NodeView>>>
}

const counts = { grants: 0, releases: 0, expiries: 0, commits: 0, appends: 0 }
const healthy = {
  term: 2,
  leaderId: "node3",
  stalled: null,
  uptimeMs,
  commitIndex: 5299,
  lastApplied: 5299,
  lastLogIndex: 5299,
  snapshotIndex: 0,
  lockCount: 0,
  heldCount: 0,
  waitingCount: 0,
  sessionCount: 0,
  counts: { ...counts, waitSeconds: 0, commitSeconds: 0, appendSeconds: 0 }
}

export const overviewOf = (
  { cuts = [], down = [], lagEntries = 0, linkMs = {}, unlinked = [], views = {} }: Scenario
) => {
  const includes = (links: Links, from: string, to: string) => links.some(([a, b]) => a === from && b === to)
  return ids.map((nodeId): NodeInOverview => {
    const peers = ids.filter((to) => to !== nodeId).map((to) => ({
      nodeId: to,
      linked: !down.includes(to) && !includes(unlinked, nodeId, to),
      linkMs: linkMs[nodeId] ?? 60_000,
      lagEntries,
      cut: includes(cuts, nodeId, to)
    }))
    const member = { nodeId, http: `${nodeId}:8081`, voter: true, self: nodeId === "node1" }
    const state = nodeId === "node3" ? "LEADER" : "FOLLOWER"
    return down.includes(nodeId)
      ? { ...member, view: null, silence: "is away" }
      : { ...member, view: { ...healthy, nodeId, state, peers, ...views[nodeId] }, silence: null }
  })
}

export const leaderless = { state: "PRE_CANDIDATE", leaderId: null } as const
