/**
 * The recent history of the cluster as a series of samples with node roles and operation rates. The series starts with
 * the samples that the nodes have recorded, and continues with samples that the page polls.
 */
import type { NodePast, NodeView } from "../api/ClusterOverview.ts"
import { hasCurrentCounts } from "./Freshness.ts"

type Recorded = NodePast["samples"][number]

/** The status fields of one node that are present in both recorded samples and live responses. */
type Reading = Omit<Recorded, "agoMs" | "linked">

/** A node's role. `STALE_LEADER` means that the node considers itself the leader, but a later term has a leader. */
export type Role = NodeView["state"] | "STALE_LEADER" | "DOWN" | "UNKNOWN"

/** Operation rates per second, and mean latencies in milliseconds. */
export type Rates = Readonly<
  Record<"grants" | "releases" | "expiries" | "waitMs" | "commitMs" | "appendMs", number | null>
>

export interface Sample {
  /** The time of the sample, in seconds since the Unix epoch. */
  readonly at: number
  readonly roles: Readonly<Record<string, Role>>
  readonly term: number
  readonly readings: ReadonlyMap<string, Reading>
  /** The status of the node that has applied the most entries. Undefined if no node's counts were current. */
  readonly newest: Reading | undefined
  readonly rates: Rates
  /** Marks the start of a period without data. */
  readonly isGap: boolean
}

/** The interval at which nodes record samples. Different nodes record at different moments. */
const stepSeconds = 5

const retentionSeconds = 900

const noRates: Rates = { grants: null, releases: null, expiries: null, waitMs: null, commitMs: null, appendMs: null }

/** Returns the node status with the highest term among those that name a leader. */
const leadershipIn = (readings: Iterable<Reading>) =>
  [...readings].filter(({ leaderId }) => leaderId !== null).toSorted((a, b) => b.term - a.term)[0]

const newestIn = (readings: Sample["readings"]) =>
  [...readings].filter(([, reading]) => hasCurrentCounts(reading)).toSorted(([, a], [, b]) =>
    b.lastApplied - a.lastApplied
  )[0]

const ratesOf = (readings: Sample["readings"], previous: Sample | undefined): Rates => {
  /** The increase of a node's counters. Undefined if the node has restarted, was catching up, or lacks a reading. */
  const deltaOf = (nodeId: string) => {
    const [now, before] = [readings.get(nodeId), previous?.readings.get(nodeId)]
    if (now === undefined || before === undefined || before.uptimeMs >= now.uptimeMs) return undefined
    if (!hasCurrentCounts(before)) return undefined
    // The node's own clock is more precise than the arrival times of its responses.
    const seconds = (now.uptimeMs - before.uptimeMs) / 1000
    return { seconds, of: (counter: keyof Reading["counts"]) => now.counts[counter] - before.counts[counter] }
  }
  const meanMs = (seconds = 0, times = 0) => times > 0 ? (seconds / times) * 1000 : null
  // Every node counts the same grants, but only the leader measures commits.
  const locks = deltaOf(newestIn(readings)?.[0] ?? "")
  const leader = deltaOf(leadershipIn(readings.values())?.leaderId ?? "")
  if (locks === undefined) return noRates
  // A leader's samples are lost when it dies, but its followers wrote the same entries to their disks.
  const disk = leader ?? locks
  return {
    grants: locks.of("grants") / locks.seconds,
    releases: locks.of("releases") / locks.seconds,
    expiries: locks.of("expiries") / locks.seconds,
    waitMs: meanMs(locks.of("waitSeconds"), locks.of("grants")),
    commitMs: meanMs(leader?.of("commitSeconds"), leader?.of("commits")),
    appendMs: meanMs(disk.of("appendSeconds"), disk.of("appends"))
  }
}

interface Observation {
  readonly nodeId: string
  readonly view: Reading | null
  /** The role to show if `view` is null. The default is `DOWN`. */
  readonly inferredRole?: Role
}

const sampleOf = (nodes: ReadonlyArray<Observation>, previous: Sample | undefined, at: number): Sample => {
  const readings = new Map(nodes.flatMap(({ nodeId, view }) => view === null ? [] : [[nodeId, view] as const]))
  const leaderTerm = leadershipIn(readings.values())?.term ?? 0
  const roleOf = ({ inferredRole = "DOWN", view }: Observation): Role =>
    view?.state === "LEADER" && view.term < leaderTerm ? "STALE_LEADER" : view?.state ?? inferredRole
  return {
    at,
    roles: Object.fromEntries(nodes.map((node) => [node.nodeId, roleOf(node)])),
    term: Math.max(0, ...[...readings.values()].map(({ term }) => term)),
    readings,
    newest: newestIn(readings)?.[1],
    rates: ratesOf(readings, previous),
    isGap: false
  }
}

/**
 * Uses the peers' samples to infer a node's role when its own sample is missing. (A node loses its samples when it
 * stops.) If the node skipped a sample while it was running and connected, it was stalled and its role is unknown.
 */
const inferRole = (nodeId: string, wasRecording: boolean, peers: ReadonlyArray<Recorded>): Role => {
  if (peers.length === 0) return "UNKNOWN"
  if (!peers.some(({ linked }) => linked.includes(nodeId))) return "DOWN"
  const leaderId = leadershipIn(peers)?.leaderId
  if (wasRecording || leaderId === undefined) return "UNKNOWN"
  return leaderId === nodeId ? "LEADER" : "FOLLOWER"
}

/** Merges the samples that the nodes have recorded onto a common five-second grid. `now` is in seconds. */
export const fromRecorded = (nodes: ReadonlyArray<NodePast>, now: number): ReadonlyArray<Sample> => {
  const oldest = Math.max(0, ...nodes.flatMap(({ samples }) => samples.map(({ agoMs }) => agoMs / 1000)))
  const all: Array<Sample> = []
  for (let ago = Math.floor(oldest / stepSeconds) * stepSeconds; ago > 0; ago -= stepSeconds) {
    const aligned = nodes.map(({ nodeId, samples }) => ({
      nodeId,
      view: samples.find(({ agoMs }) => Math.abs(agoMs / 1000 - ago) <= stepSeconds / 2) ?? null,
      wasRecording: (samples[0]?.agoMs ?? 0) / 1000 >= ago
    }))
    const recorded = aligned.flatMap(({ view }) => view ?? [])
    const observations = aligned.map(({ nodeId, view, wasRecording }) => ({
      nodeId,
      view,
      inferredRole: inferRole(nodeId, wasRecording, recorded)
    }))
    all.push(sampleOf(observations, all.at(-1), now - ago))
  }
  return all
}

/** Appends a live sample taken at `at` seconds, and drops expired ones. */
export const append = (
  samples: ReadonlyArray<Sample>,
  nodes: ReadonlyArray<Observation>,
  at: number
): ReadonlyArray<Sample> => {
  // Rates span a whole step, because a single second is too noisy.
  const sample = sampleOf(nodes, samples.findLast((earlier) => at - earlier.at >= stepSeconds - 0.5), at)
  const last = samples.at(-1)
  // A hidden page does not poll, which leaves a gap.
  const gap = last !== undefined && at - last.at > 2 * stepSeconds
    ? [{ ...sampleOf([], undefined, last.at + 1), isGap: true }]
    : []
  return [...samples, ...gap, sample].filter((kept) => kept.at > at - retentionSeconds)
}

/** Keeps one sample per five seconds, so that charts draw live and recorded samples at the same resolution. */
export const downsample = (samples: ReadonlyArray<Sample>): ReadonlyArray<Sample> =>
  samples.filter(({ at, isGap }, index) =>
    isGap || Math.floor(at / stepSeconds) > Math.floor((samples[index - 1]?.at ?? 0) / stepSeconds)
  )

/** The first sample of each new term. */
export const termChanges = (samples: ReadonlyArray<Sample>): ReadonlyArray<Sample> => {
  let highest = 0
  return samples.filter(({ term }) => {
    const isNew = highest > 0 && term > highest
    highest = Math.max(highest, term)
    return isNew
  })
}
