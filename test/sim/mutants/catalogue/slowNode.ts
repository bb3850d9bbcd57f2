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
    name: "a client's hedge delay never decays",
    file: "client/engine/OverdueCalls.ts",
    from: "this.#delayMillis / 2 ** Math.floor((now - this.#raisedAt) / halfLifeMillis)",
    to: "this.#delayMillis",
    test: "test/client/AfterDelays.test.ts"
  },
  {
    name: "a client stays with a node that rejects its requests",
    file: "client/engine/Dispatcher.ts",
    from: "    call.rejectedSince = Math.min(call.rejectedSince, call.sentAt)\n",
    to: "",
    test: "test/client/SlowNodes.test.ts"
  },
  {
    name: "a client renews too late to survive a slow node",
    file: "client/engine/ClientSession.ts",
    from: "const renewFraction = 1 / 3",
    to: "const renewFraction = 0.85",
    ...simulated
  }
]
