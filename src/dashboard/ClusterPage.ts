/**
 * The first page, ordered by the questions of an on-call engineer: is the cluster healthy, which locks were lost, which
 * lock is stuck and who holds it, what is each node doing, and what happened recently.
 */
import { html } from "htm/preact"
import { h } from "preact"
import type { LockView } from "../api/LockEndpoints.ts"
import { queries } from "./Api.ts"
import { Charts } from "./Charts.ts"
import type { Rates } from "./ClusterHistory.ts"
import type { ClusterState } from "./ClusterState.ts"
import { ClusterEventFeed } from "./EventFeed.ts"
import { useForceRelease } from "./ForceRelease.ts"
import { clientName, count, plural, shortDuration } from "./Format.ts"
import { freshnessOf, hasCurrentCounts, ifCurrent, overviewFreshnessOf, type Polled } from "./Freshness.ts"
import { FirstLock, SampleTraffic } from "./GettingStarted.ts"
import { describeAbsence, lagOf, leaderOf, type Member, type Members, type View, viewsOf } from "./Health.ts"
import { HealthBanner } from "./HealthBanner.ts"
import { describeRole, Timeline } from "./LeaderTimeline.ts"
import { LockTable } from "./LockTable.ts"
import { noLossesNote, RecentLosses, useRecentLosses } from "./Losses.ts"
import { NodeList } from "./NodeList.ts"
import { useNow, usePolling } from "./Polling.ts"
import { note } from "./SharedComponents.ts"
import { loaded, nodeLink } from "./Staleness.ts"
import { colored, type Column, Table } from "./Table.ts"
import { type TopLocks, topLocks } from "./TopLocks.ts"

export const ClusterPage = ({ isLoggedIn, overview, samples }: ClusterState & { readonly isLoggedIn: boolean }) => {
  const nodes = overview.data
  const waits = usePolling(topLocks(queries.locks, "waited"), 1000)
  const losses = useRecentLosses()
  const now = useNow()
  const isCurrent = overviewFreshnessOf(overview, now).kind === "current"
  const banner = h(HealthBanner, { overview })
  if (nodes === undefined) return banner
  const views = viewsOf(nodes)
  const newest = (isCurrent ? views.filter(hasCurrentCounts) : []).toSorted((a, b) => b.lastApplied - a.lastApplied)[0]
  // Until the cluster is first used, totals and charts would all be empty.
  const isUsed = views.some(({ counts, lockCount, sessionCount }) => counts.grants + lockCount + sessionCount > 0)
  return html`
    ${banner}
    ${h(RecentLosses, { source: losses })}
    <div class="top">${h(LongestWaits, { hasLeader: leaderOf(nodes) !== undefined, isLoggedIn, newest, waits })}
      ${h(NodeList, { isCurrent, nodes })}</div>
    ${noLossesNote(ifCurrent(freshnessOf(losses, now)))}
    ${isUsed && totals(newest, newest && samples.at(-1)?.rates, ifCurrent(freshnessOf(waits, now)))}
    ${isUsed && h(Charts, { isCurrent: newest !== undefined, samples })}
    ${h(Timeline, { isCurrent, nodes, samples })}
    <section class=${isCurrent ? "card" : "card old"}>
      <h2>Raft state ${!isCurrent && html`<small>as last reported</small>`}</h2>
      ${
        h(Table<Member>, { id: "nodes", columns: raftColumns(nodes), items: nodes, keyOf: ({ nodeId }) => nodeId })
      }</section>
    ${h(ClusterEventFeed, {})}`
}

/** The minimum wait for a lock to appear in the list of longest waits. Shorter waits would make the list flicker. */
const longWaitMsMin = 2000

const hasLongWait = ({ longestWaitMs = 0 }: LockView) => longestWaitMs >= longWaitMsMin

/** Lists the locks with the longest waits or, if no client has waited long, the locks that have been held longest. */
const LongestWaits = (
  { hasLeader, isLoggedIn, newest, waits }: {
    readonly hasLeader: boolean
    /** The node with the latest counts, if any are current. */
    readonly newest: View | undefined
    readonly isLoggedIn: boolean
    readonly waits: Polled<TopLocks>
  }
) => {
  const longWaits = waits.data?.locks.filter(hasLongWait)
  const isCalm = longWaits?.length === 0
  const isIdle = newest?.lockCount === 0
  // This query scans all locks, so it runs rarely unless there are few.
  const holdsIntervalMs = (newest?.lockCount ?? Infinity) < 100 ? 1000 : 10_000
  const holds = usePolling(isCalm ? topLocks(queries.locks, "held") : null, holdsIntervalMs)
  const source = isCalm ? holds : waits
  const rows = isCalm ? holds.data?.locks : longWaits
  const [forceRelease, feedback] = useForceRelease()
  const now = useNow()
  const isCurrent = [waits, source].every((polled) => freshnessOf(polled, now).kind === "current")
  // The two queries run at different times, so the holds may include a wait that the other query lacks.
  const heading = isCalm || rows === undefined
    ? html`Longest holds <small>${isCurrent && !rows?.some(hasLongWait) && "no long waits"}</small>`
    : html`Longest waits <small>${isCurrent && waitSummary(blockedCount(newest, waits.data), rows)}</small>`
  const list = ({ elections }: TopLocks, isCurrent: boolean) =>
    rows?.length
      ? h(LockTable, { id: "waits", rows, forceRelease })
      : note(`${elections.length > 0 ? "Only leader elections" : "No locks"} ${isCurrent ? "are" : "were"} held.`)
  const isEmpty = isCurrent && isIdle && rows?.length === 0
  // Without a leader, the banner explains why the locks are unknown.
  const isQuiet = rows === undefined && !hasLeader
  return html`<section class="card waits">
    <h2>${isEmpty ? "Acquire a lock" : heading}</h2>
    ${feedback}
    ${isEmpty ? h(FirstLock, { needsKey: isLoggedIn }) : loaded(source, list, { isQuiet })}
    ${h(SampleTraffic, { isIdle })}
  </section>`
}

const waiterCount = (locks: ReadonlyArray<LockView>) => locks.reduce((sum, { queueLength }) => sum + queueLength, 0)

/** The number of waiters that are not standbys of an election. */
const blockedCount = (view: View | undefined, waits: TopLocks | undefined) =>
  waits?.locks.length === 0
    ? 0
    : Math.max(waiterCount(waits?.locks ?? []), (view?.waitingCount ?? 0) - waiterCount(waits?.elections ?? []))

/** Summarizes the number of waiters. If one client blocks all listed locks, the summary names that client. */
const waitSummary = (waitingCount: number, locks: ReadonlyArray<LockView>) => {
  const blockers = new Set(locks.map(({ holders, waitingOn }) => clientName(waitingOn?.at(-1) ?? holders[0] ?? {})))
  const listedCount = waiterCount(locks)
  const waiting = `${plural(waitingCount, "client")} waiting`
  if (locks.length < 2 || blockers.size > 1) return waiting
  return html`${waiting}, ${listedCount >= waitingCount ? "all" : count(listedCount)} blocked by <strong>${
    [...blockers][0]
  }</strong>`
}

const totals = (view?: View, rates?: Rates, waits?: TopLocks) => html`<dl class="totals">
    ${total("Locks held", view?.heldCount, { href: "#/locks?order=held" })}
    ${
      total("Waiting", view?.waitingCount, {
        href: "#/locks?order=waiting",
        tone: blockedCount(view, waits) ? "warn" : ""
      })
    }
    ${total("Grants per second", rates?.grants)}
    ${total("Commit latency", rates?.commitMs, { unit: " ms" })}
    ${total("Sessions", view?.sessionCount, { href: "#/sessions" })}
  </dl>`

const total = (name: string, value: number | null | undefined, { href = "", tone = "", unit = "" } = {}) => {
  const text = typeof value === "number" ? `${count(Number(value.toFixed(value >= 10 ? 0 : 1)))}${unit}` : "–"
  return html`<div class="card"><dt>${name}</dt><dd class=${tone}>${
    href === "" ? text : html`<a href=${href} aria-label=${`${name}: ${text}`}>${text}</a>`
  }</dd></div>`
}

const raftColumns = (nodes: Members): ReadonlyArray<Column<Member>> => {
  const numeric = (name: string, valueOf: (view: View) => number | undefined): Column<Member> => ({
    name,
    isNumeric: true,
    cell: ({ view }) => {
      const value = view === null ? undefined : valueOf(view)
      return value === undefined ? "–" : count(value)
    }
  })
  const roleOf = (view: View) => [
    describeRole(view.state === "LEADER" && view !== leaderOf(nodes) ? "STALE_LEADER" : view.state),
    view.stalled !== null && colored(" cannot write", "bad")
  ]
  return [
    { name: "Node", cell: (node) => node.self ? html`<strong>${node.nodeId}</strong>` : nodeLink(node) },
    { name: "Role", cell: (node) => node.view === null ? colored(describeAbsence(node), "bad") : roleOf(node.view) },
    { name: "Leader", cell: ({ view }) => view === null ? "–" : view.leaderId ?? colored("none", "bad") },
    numeric("Term", ({ term }) => term),
    numeric("Last index", ({ lastLogIndex }) => lastLogIndex),
    numeric("Committed", ({ commitIndex }) => commitIndex),
    numeric("Applied", ({ lastApplied }) => lastApplied),
    numeric("Lag", (view) => lagOf(nodes, view)),
    numeric("Snapshot", ({ snapshotIndex }) => snapshotIndex || undefined),
    { name: "Uptime", isNumeric: true, cell: ({ view }) => view === null ? "–" : shortDuration(view.uptimeMs) }
  ]
}
