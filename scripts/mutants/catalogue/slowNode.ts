/**
 * Bugs that let one slow node harm the clients of a cluster, which the slow-node harness must find.
 */
import type { Mutant } from "../Mutant.ts"

const drive = "slow-node"

export const slowNodeMutants: ReadonlyArray<Mutant> = [
  {
    name: "a slow leader never yields to a faster voter",
    file: "node/health/HealthMonitor.ts",
    from: "administration.placeLeader(move.to, state.term)",
    to: "",
    drive
  },
  {
    name: "a sync that is still running does not count as slow",
    file: "node/LogWriter.ts",
    from: "this.#deps.writes.writingMillis)",
    to: "0)",
    drive
  }
]
