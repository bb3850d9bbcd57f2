/**
 * The node's side of `holdfast init`. The node campaigns for as long as the request lasts, and stores nothing about it,
 * so a request that has failed cannot create a cluster later.
 */
import { Effect, Queue } from "effect"
import * as Bootstrap from "../raft/Bootstrap.ts"
import { Event } from "../raft/Event.ts"
import type { ClusterId } from "../raft/Membership.ts"
import { clusterIdOf } from "../raft/RaftState.ts"
import * as NoLeaderReason from "./peers/NoLeaderReason.ts"
import type { Replica } from "./ReplicaAssembly.ts"

export type InitResult =
  | { readonly outcome: "created" | "exists"; readonly clusterId: ClusterId }
  | { readonly outcome: "refused" | "waiting"; readonly reason: string }

export const run = Effect.fnUntraced(function*(replica: Replica, waitMillis: number): Effect.fn.Return<InitResult> {
  const { env, inbox } = replica
  const existing = clusterIdOf(replica.state)
  if (existing !== null) return { outcome: "exists", clusterId: existing }
  const deadline = env.now() + waitMillis
  while (true) {
    const { state } = replica
    const clusterId = clusterIdOf(state)
    if (clusterId === null && !Bootstrap.isEligible(state)) return { outcome: "refused", reason: refusalOf(replica) }
    if (clusterId !== null && clusterId !== state.newClusterId) return { outcome: "exists", clusterId }
    if (clusterId !== null && state.commitIndex > 0) return { outcome: "created", clusterId }
    if (env.now() >= deadline) return { outcome: "waiting", reason: obstacleOf(replica) }
    // Repeated, because the end of a concurrent request cancels the campaign.
    yield* Queue.offer(inbox, Event.BootstrapRequested())
    yield* Effect.sleep(pollMillis)
  }
}, (effect, { inbox }) => Effect.ensuring(effect, Queue.offer(inbox, Event.BootstrapCanceled())))

const pollMillis = 20

const obstacleOf = (replica: Replica): string =>
  NoLeaderReason.describe(replica, Bootstrap.request(replica.state)) ?? "The first election is not over."

const refusalOf = ({ corruptions, env: { config: { joins, nodeId } } }: Replica): string => {
  if (corruptions.isRejoining) return `${nodeId} has the corrupt data of an existing cluster, and waits to rejoin it.`
  return joins
    ? `${nodeId} only joins an existing cluster, because it was started with --join or its peers do not list it.`
    : `A member of an existing cluster has contacted ${nodeId}, which waits to join that cluster.`
}
