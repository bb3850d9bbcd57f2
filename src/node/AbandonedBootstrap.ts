/**
 * Detects an abandoned bootstrap. In the first release, a majority could bootstrap a cluster. If the first leader
 * crashed before replicating entry 1, the other nodes may have bootstrapped a second cluster. The crashed node's log
 * then contains nothing of value, and is replaced by the log of the second cluster.
 */
import type { Entry } from "../raft/Entry.ts"

export const mayBeAbandonedBootstrap = ([first, second]: ReadonlyArray<Entry>): boolean =>
  first?.index === 1 && second === undefined && first.payload._tag === "Config" &&
  first.payload.membership.members.length > 1
