/**
 * `holdfast status`: shows the state of each given node, or why it is unreachable. It also queries the members that
 * those nodes report, so one address is enough to see the whole cluster.
 */
import { Effect, Option, Result, Struct } from "effect"
import { Command } from "effect/cli"
import { formatAddress, type HostAndPort, parseAddress } from "../../api/Address.ts"
import { oldestSupportedRelease, type Status } from "../../api/ClusterEndpoints.ts"
import type { RpcStatus } from "../../api/rpc/NodeRpcs.ts"
import { type NodeStatusReport, statusReportOf } from "../../client/AdminClient.ts"
import { type NoAnswer, unreachableError } from "../../client/ClientErrors.ts"
import { expandNodes } from "../../client/transport/DnsDiscovery.ts"
import { jsonFlag, nodesFlag, resolveNodes } from "../flags/NodesFlag.ts"
import { watched, watchFlag } from "../flags/WatchFlag.ts"
import { duration } from "../output/Format.ts"
import { show, warn } from "../output/Print.ts"
import { type Color, styleFor } from "../output/Style.ts"
import { type Row, table } from "../output/Table.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"

export const status = Command.make(
  "status",
  { nodes: nodesFlag, json: jsonFlag, watch: watchFlag },
  ({ json, nodes, watch }) =>
    watched(
      watch,
      Effect.gen(function*() {
        const given = yield* queryAll(yield* expandNodes(yield* resolveNodes(nodes, process.env)))
        const failures = given.flatMap(({ status }) => Result.isFailure(status) ? [status.failure] : [])
        if (failures.length === given.length) return yield* unreachableError(failures)
        const responses = [...given, ...(yield* queryAll(othersOf(given)))]
        const mismatch = mismatchOf(responses)
        if (json && mismatch !== "") yield* warn(mismatch)
        const sections = [
          () => mismatch === "" ? "" : `${styleFor(process.stdout)(["bold", "red"], mismatch)}\n\n`,
          statusTable,
          clusterIdOf,
          diagnosesOf,
          overloadHintOf,
          waitingOf,
          restoreDelayOf,
          memoryOf,
          saturationOf,
          authenticationOf,
          downgradeOf
        ]
        yield* show(json, { nodes: responses.map(entryOf) }, sections.map((section) => section(responses)).join(""))
      })
    )
).pipe(Command.withDescription("Show the state of each node"))

interface NodeResponse extends Pick<NodeStatusReport, "goesBackTo"> {
  readonly address: string
  readonly status: Result.Result<RpcStatus, NoAnswer>
}

const queryAll = (nodes: ReadonlyArray<HostAndPort>) => Effect.forEach(nodes, query, { concurrency: "unbounded" })

/** Returns the RPC addresses of members not yet queried. A member that has never run has no known RPC address. */
const othersOf = (given: ReadonlyArray<NodeResponse>): ReadonlyArray<HostAndPort> => {
  const ids = new Set(statusesOf(given).map(({ nodeId }) => nodeId))
  const queried = new Set(given.map(({ address }) => address))
  const rpcs = membersOf(given).flatMap(({ nodeId, rpc }) => rpc === null || ids.has(nodeId) ? [] : [rpc])
  return [...new Set(rpcs)].filter((rpc) => !queried.has(rpc)).flatMap((rpc) => Option.toArray(parseAddress(rpc)))
}

const statusesOf = (responses: ReadonlyArray<NodeResponse>): ReadonlyArray<RpcStatus> =>
  responses.flatMap(({ status }) => Result.isSuccess(status) ? [status.success] : [])

/** The status of the node that has applied the most entries. */
const latestOf = (responses: ReadonlyArray<NodeResponse>): RpcStatus | undefined =>
  statusesOf(responses).toSorted((a, b) => b.lastApplied - a.lastApplied)[0]

const membersOf = (responses: ReadonlyArray<NodeResponse>) => statusesOf(responses).flatMap(({ members }) => members)

const query = (node: HostAndPort): Effect.Effect<NodeResponse> =>
  Effect.map(Effect.result(statusReportOf(node)), (report) => ({
    address: formatAddress(node),
    ...(Result.isSuccess(report) ? report.success : {}),
    status: Result.map(report, ({ status }) => status)
  }))

const entryOf = ({ address, status, ...more }: NodeResponse) =>
  Result.isSuccess(status)
    ? { address, status: Struct.omit(status.success, ["hints"]), ...more }
    : { address, status: null, error: status.failure.why }

/** Groups the nodes by cluster ID. A node that has yet to join a cluster has none. */
const clustersOf = (responses: ReadonlyArray<NodeResponse>) => [...Map.groupBy(
  responses.flatMap(({ address, status }) =>
    Result.isSuccess(status) && status.success.clusterId !== undefined
      ? [{ clusterId: status.success.clusterId, node: `${status.success.nodeId} (${address})` }]
      : []
  ),
  ({ clusterId }) => clusterId
)]

const clusterIdOf = (responses: ReadonlyArray<NodeResponse>): string => {
  const [first, ...others] = clustersOf(responses)
  return first === undefined || others.length > 0 ? "" : `\n\nCluster ID: ${escapeForTerminal(first[0])}`
}

const mismatchOf = (responses: ReadonlyArray<NodeResponse>): string => {
  const clusters = clustersOf(responses)
  return clusters.length < 2 ? "" : [
    `WARNING: these addresses reach ${clusters.length} different clusters.`,
    ...clusters.map(([id, nodes]) => escapeForTerminal(`  Cluster ${id}: ${nodes.map(({ node }) => node).join(", ")}`)),
    "Each cluster grants locks on its own, so a lock can have a holder in each.",
    "Stop the nodes that do not belong, or remove them from your clients' addresses."
  ].join("\n")
}

/** Formats a warning if lock memory is nearly full. All nodes store the same locks, so the fullest node is reported. */
const memoryOf = (responses: ReadonlyArray<NodeResponse>): string => {
  const share = Math.max(
    0,
    ...statusesOf(responses).map(({ memory }) => memory ? memory.usedBytes / memory.maxBytes : 0)
  )
  if (share < warnedShare) return ""
  const what = share < fullShare
    ? `${Math.floor(share * 100)}% full`
    : "full: new sessions, locks and waiters are rejected"
  return `\n\nLock memory is ${what}.`
}

/** Lists the limits on clients that a node has nearly reached. Reserved connections can exceed their limit. */
const saturationOf = (responses: ReadonlyArray<NodeResponse>): string => {
  const lines = statusesOf(responses).flatMap(({ hints, nodeId }) =>
    (hints?.usage ?? [])
      .filter(({ share }) => share >= warnedShare)
      .map(({ share, what }) => `${nodeId}: ${what} use ${Math.min(100, Math.floor(share * 100))}% of their limit`)
  )
  return lines.length === 0 ? "" : `\n\n${lines.join("\n")}`
}

const warnedShare = 0.8
/** The usage ratio at which lock memory is reported as full. The last few free bytes may not fit another lock. */
const fullShare = 0.99

/**
 * Lists each diagnosis once. Peers also report on a node, which may be too slow to respond, but the node's own wording
 * is the most recent.
 */
const diagnosesOf = (responses: ReadonlyArray<NodeResponse>): string => {
  const messages = new Map<string, string>()
  for (const { diagnoses = [], nodeId: reporter } of statusesOf(responses)) {
    for (const { cause, message, nodeId, peer } of diagnoses) {
      const key = `${nodeId} ${cause} ${peer}`
      if (nodeId === reporter || !messages.has(key)) messages.set(key, message)
    }
  }
  return messages.size === 0 ? "" : `\n\n${[...messages.values()].toSorted().join("\n")}`
}

const overloadHintOf = (responses: ReadonlyArray<NodeResponse>): string =>
  statusesOf(responses).some(({ diagnoses }) => diagnoses?.some(({ cause }) => cause === "overload"))
    ? "\nRun `holdfast clients` to see who sends the load."
    : ""

/** Describes what each blocked node is waiting for: the peers needed to elect a leader, or disk space. */
const waitingOf = (responses: ReadonlyArray<NodeResponse>): string =>
  statusesOf(responses).map(({ nodeId, waitsFor }) => waitsFor === undefined ? "" : `\n\n${nodeId}: ${waitsFor}`).join(
    ""
  )

/** Reports the time until a restored cluster grants locks. */
const restoreDelayOf = (responses: ReadonlyArray<NodeResponse>): string => {
  const latest = latestOf(responses)
  return latest?.grantsInMs === undefined
    ? ""
    : `\n\nThe cluster was restored from a backup and grants no locks for another ${duration(latest.grantsInMs)}.`
}

const authenticationOf = (responses: ReadonlyArray<NodeResponse>): string =>
  latestOf(responses)?.hints?.isAuthenticationDisabled
    ? "\n\nAuthentication is disabled: anyone who can reach the nodes can use the locks."
    : ""

/** Offers a downgrade to the previous release, unless no node was upgraded. The newest node decides. */
const downgradeOf = (responses: ReadonlyArray<NodeResponse>): string => {
  if (statusesOf(responses).every(({ hints }) => hints?.wasUpgraded === false)) return ""
  const reported = responses.flatMap(({ goesBackTo }) => goesBackTo === undefined ? [] : [goesBackTo])
  if (reported.includes(null)) return "\n\nThe nodes cannot be downgraded: no earlier release reads their data."
  const { compare } = new Intl.Collator("en", { numeric: true })
  const release = reported.filter((name) => name !== null).toSorted(compare).at(-1)
  if (release === undefined || compare(release, oldestSupportedRelease.name) < 0) return ""
  const nodes = statusesOf(responses).length < responses.length ? "The nodes that responded" : "The nodes"
  return `\n\n${nodes} can be downgraded to release ${release}.`
}

const statusTable = (responses: ReadonlyArray<NodeResponse>): string =>
  table(
    ["node", "RPC", "state", "term", "leader", "committed", "applied", "last", "up", "version"],
    responses.map((response) => rowOf(response, nameOf(response, responses))),
    styleFor(process.stdout)
  )

/** Looks up the node ID for an RPC address in the member lists that the nodes returned. */
const nameOf = ({ address }: NodeResponse, responses: ReadonlyArray<NodeResponse>): string =>
  membersOf(responses).find(({ rpc }) => rpc === address)?.nodeId ?? "-"

const rowOf = ({ address, status }: NodeResponse, name: string): Row => {
  if (Result.isFailure(status)) return { color: "red", cells: [name, address, status.failure.why] }
  const { commitIndex, lastApplied, lastLogIndex, leaderId, nodeId, state, term, uptimeMs, version } = status.success
  const numbers = [commitIndex, lastApplied, lastLogIndex].map(String)
  return {
    color: colors[state],
    cells: [nodeId, address, state, String(term), leaderId ?? "-", ...numbers, duration(uptimeMs), version]
  }
}

const colors: { readonly [State in Status["state"]]: Color } = {
  LEADER: "green",
  FOLLOWER: "cyan",
  CANDIDATE: "yellow",
  PRE_CANDIDATE: "yellow",
  LEARNER: "yellow"
}
