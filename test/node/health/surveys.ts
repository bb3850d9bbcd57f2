/**
 * Builds surveys for table tests. Unless a case says otherwise, n1 is the leader, syncs take 2 ms and round trips 1 ms.
 */
import type { Survey } from "../../../src/node/health/Survey.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { HealthReport } from "../../../src/transport/HealthReport.ts"

export interface Case {
  readonly size?: number
  readonly self?: string
  readonly electionMillisMin?: number
  /** Changes to each node's report; null for a node without a report. */
  readonly nodes?: Readonly<Record<string, Partial<HealthReport> | null>>
  /** Round trips by pair, such as `n1 n2`, or by one node for all its links. */
  readonly links?: Readonly<Record<string, number | "down" | "unmeasured">>
}

export const surveyOf = ({ electionMillisMin = 300, links = {}, nodes = {}, self = "n1", size = 3 }: Case): Survey => {
  const members = Array.from({ length: size }, (_, at) => NodeId.make(`n${at + 1}`))
  const reportOf = (id: NodeId): HealthReport => ({
    syncMillis: 2,
    lagMillis: 0,
    isBusy: false,
    leader: members[0]!,
    links: members.filter((peer) => peer !== id).map((peer) => {
      const link = links[[id, peer].toSorted().join(" ")] ?? links[id] ?? links[peer] ?? 1
      return { peer, isUp: link !== "down", roundTripMillis: typeof link === "number" ? link : null }
    }),
    ...nodes[id]
  })
  const reports = new Map(members.filter((id) => nodes[id] !== null).map((id) => [id, reportOf(id)]))
  return { self: NodeId.make(self), members, voters: members, reports, electionMillisMin }
}

export const [slowDisk, hungDisk] = [{ syncMillis: 200 }, { syncMillis: 30_000 }]
