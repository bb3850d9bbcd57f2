/**
 * Explains why a node has no leader: which peers it is waiting for, and what to do if they are not coming back. The
 * text appears in the log, in `status`, in `/readyz` and in failed requests.
 */
import { Effect } from "effect"
import { formatAddress } from "../../config/PeerList.ts"
import * as Bootstrap from "../../raft/Bootstrap.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { leaderOf, membersOf, quorumOf, type RaftState } from "../../raft/RaftState.ts"
import * as CoalescedTimers from "../../time/CoalescedTimers.ts"
import type { Environment } from "../Environment.ts"
import type { DialedPeers } from "./DialedPeers.ts"
import type { Peers } from "./Peers.ts"

interface Dependencies {
  readonly dialedPeers: Pick<DialedPeers, "addresses">
  readonly env: Pick<Environment, "config">
  readonly peers: Pick<Peers, "activeRejection" | "get">
}

/** Explains why the node has no leader. Returns null if there is a leader or an election can proceed. */
export const describe = (deps: Dependencies, state: RaftState): string | null => {
  if (leaderOf(state) !== null) return null
  if (state.log.lastIndex === 0 && !Bootstrap.isEligible(state)) return describeJoin(state)
  const awaited = Bootstrap.awaited(state, new Map())
  if (state.log.lastIndex > 0) {
    if (awaited.length === 0) return describeQuorum(deps, state)
    return messageTemplates.restored(awaited.map((id) => withAddress(deps, id)).join(", "))
  }
  const missing = awaited.flatMap((id) => {
    const obstacle = bootstrapObstacle(deps, state, id)
    return obstacle === null ? [] : [`${withAddress(deps, id)} (${obstacle})`]
  })
  const { bootstrap, role } = state
  if (bootstrap === "manual" && role._tag === "Follower") return messageTemplates.empty(missing.join(", "))
  if (missing.length > 0) return messageTemplates.bootstrap(missing.join(", "))
  const abstaining = bootstrap !== "auto" && role._tag === "PreCandidate" ? Bootstrap.awaited(state, role.votes) : []
  if (abstaining.length > 0) return messageTemplates.abstaining(listOf(abstaining))
  return awaited.length + 1 < quorumOf(state) ? messageTemplates.joining : null
}

/**
 * Periodically checks why there is no leader, and logs the reason whenever it changes. The first check is delayed to
 * give starting nodes time to connect.
 */
export const monitor = Effect.fnUntraced(function*(deps: Dependencies, state: () => RaftState) {
  let logged: string | null = null
  while (true) {
    yield* CoalescedTimers.pause(checkIntervalMillis)
    const reason = describe(deps, state())
    if (reason !== null && reason !== logged) yield* Effect.logWarning(reason)
    logged = reason
  }
})

const checkIntervalMillis = 3_000

const messageTemplates = {
  empty: (missing: string) =>
    "This node has no data. To create a new cluster, run `holdfast init` once. If a cluster has lost its data, " +
    "restore a backup with `holdfast snapshot restore` instead." +
    (missing === "" ? "" : ` This node is also waiting for ${missing}, and joins their cluster if they have one.`),
  onlyJoins: "This node has no data, and waits for a member of its cluster. If the cluster has lost its data, " +
    "restore a backup with `holdfast snapshot restore`. To create a new cluster instead, restart this node without " +
    "--join, and run `holdfast init`.",
  abstaining: (missing: string) =>
    `Bootstrapping a cluster needs the votes of all nodes in peers, and this node has none from ${missing}. A node ` +
    "does not vote if it was started with --join, or if a member of an existing cluster has contacted it.",
  bootstrap: (missing: string) =>
    `Bootstrapping a cluster needs all nodes in peers. This node is waiting for ${missing}. If one ` +
    "of them has data, start it. If it is also new and will not start, remove it from peers on all " +
    "nodes, restart them, and add it later.",
  joining: "Bootstrapping a cluster needs a majority of the nodes in peers to be started without --join, " +
    "but most were started with it.",
  restored: (missing: string) =>
    "This node was restored from a backup. The cluster starts when all other nodes in peers have " +
    "connected, each on an empty data directory. This node is waiting for " +
    `${missing}. To proceed without them, start it with only itself in peers.`,
  minority: (missing: string, voters: number) =>
    `Missing: ${missing}. A leader needs a majority of the ${voters} voters. If the missing nodes ` +
    "are permanently lost, see \"A majority is lost\" in docs/operate/backup.md.",
  rejected: (by: string) => `Other nodes reject this node, and its log has the details: ${by}.`,
  notAdmitted: (reached: string) =>
    `This node is asking to join the cluster of ${reached}, but no leader has admitted it. If that ` +
    "cluster has permanently lost its majority, see \"A majority is lost\" in docs/operate/backup.md."
}

/**
 * Describes the missing voters, or returns null if a quorum is connected. A voter with a new disk counts as missing
 * until a leader admits it.
 */
const describeQuorum = ({ peers }: Dependencies, state: RaftState): string | null => {
  const voters = membersOf(state).filter(({ voter }) => voter)
  const missing = voters.filter(({ nodeId, storeId }) => {
    const connected = nodeId === state.self ? state.storeId : state.links.get(nodeId)?.storeId
    return connected === undefined || (storeId !== null && storeId !== connected)
  })
  if (voters.length - missing.length >= quorumOf(state)) return null
  const rejections = missing.flatMap(({ nodeId }) => {
    const rejection = peers.activeRejection(nodeId)
    return rejection === undefined ? [] : [`${nodeId} (${rejection.reason})`]
  })
  return rejections.length > 0
    ? messageTemplates.rejected(rejections.join(", "))
    : messageTemplates.minority(listOf(missing.map(({ nodeId }) => nodeId)), voters.length)
}

const describeJoin = ({ links }: RaftState): string => {
  const reached = [...links].flatMap(([id, { hasEntries }]) => hasEntries ? [id] : [])
  return reached.length === 0 ? messageTemplates.onlyJoins : messageTemplates.notAdmitted(listOf(reached))
}

/** Returns why a peer cannot vote in the bootstrap election, or null if the peer can vote. */
const bootstrapObstacle = ({ peers }: Dependencies, state: RaftState, id: NodeId): string | null => {
  const link = state.links.get(id)
  const { rejection } = peers.get(id)
  if (link === undefined) return rejection === undefined ? "no connection" : `rejects this node: ${rejection.reason}`
  return Bootstrap.isSameList(state, link.listed)
    ? null
    : `it lists different peers: ${link.listed.join(", ")}`
}

const withAddress = ({ dialedPeers, env }: Dependencies, id: NodeId): string => {
  const address = dialedPeers.addresses.get(id) ?? env.config.peers.get(id)
  return address === undefined ? id : `${id} at ${formatAddress(address)}`
}

const listOf = (ids: ReadonlyArray<NodeId>): string => ids.toSorted().join(", ")
