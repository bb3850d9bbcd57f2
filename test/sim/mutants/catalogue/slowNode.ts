/**
 * Bugs that let one slow node harm the clients of a cluster, which the node harness or a test must find.
 */
import { type Mutant, withOnly } from "../Mutant.ts"

const simulated = withOnly("slow-syncs", "hung-disk", "starve", "slow-links", "lossy-links")

export const slowNodeMutants: ReadonlyArray<Mutant> = [
  {
    name: "a slow leader never yields to a faster voter",
    file: "node/health/HealthMonitor.ts",
    from: "administration.placeLeader(move.to, state.term)",
    to: "",
    ...simulated
  },
  {
    name: "a sync that is still running does not count as slow",
    file: "node/LogWriter.ts",
    from: "this.#deps.writes.writingMillis)",
    to: "0)",
    ...simulated
  },
  {
    name: "a lease counts from a later attempt than the one that was answered",
    file: "client/engine/PendingCalls.ts",
    from: "older.call.sentAt = older.sentAt",
    to: "",
    test: "test/client/Resends.test.ts"
  },
  {
    name: "a client stays with a node that rejects its requests",
    file: "client/engine/PendingCalls.ts",
    from: "Math.floor(now - call.startedAt)",
    to: "call.channel === null ? 0 : Math.floor(now - call.sentAt)",
    test: "test/client/SlowNodes.test.ts"
  },
  {
    name: "a client renews too late to survive a slow node",
    file: "client/engine/LeaseFractions.ts",
    from: "const renewFraction = 1 / 3",
    to: "const renewFraction = 0.85",
    ...simulated
  }
]
