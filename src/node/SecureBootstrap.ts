/**
 * A cluster that is bootstrapped with a cluster key requires authentication from its first log entry. The requirement
 * is encoded in the cluster ID, because that ID is the first thing that every node learns.
 */
import type { Entry } from "../raft/Entry.ts"
import { ClusterId } from "../raft/Membership.ts"

const prefix = "closed-"

/** The cluster id to use if this node bootstraps a cluster. */
export const newClusterIdOf = (randomId: string, hasKey: boolean): ClusterId =>
  ClusterId.make(hasKey ? prefix + randomId : randomId)

export const randomPartOf = (id: ClusterId): string => id.startsWith(prefix) ? id.slice(prefix.length) : id

/** Whether this entry bootstraps a cluster that requires authentication. */
export const isSecureBootstrap = ({ index, payload }: Entry): boolean =>
  index === 1 && payload._tag === "Config" && payload.membership.clusterId.startsWith(prefix)
