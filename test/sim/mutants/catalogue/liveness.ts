/**
 * Bugs of earlier releases that need a lasting fault or a client that closes. The node harness must find each of them.
 */
import type { Mutant } from "../Mutant.ts"

const drive = "node"
const runs: NonNullable<Mutant["runs"]> = ({ scope }) => scope === "minority"

export const livenessMutants: ReadonlyArray<Mutant> = [
  {
    name: "a node that has stopped applying entries keeps its waiters",
    file: "node/requests/Router.ts",
    from: "freshness.staleness !== null &&",
    to: "false &&",
    symptom: "of waiter",
    drive,
    runs
  },
  {
    name: "a node that has stopped applying entries authorizes requests without the leader",
    file: "server/access/AccessConfirmation.ts",
    from: "freshness.currentSince ?? Infinity",
    to: "freshness.currentSince ?? -Infinity",
    symptom: "a revoked key works",
    drive,
    runs,
    needsAccounts: true
  },
  {
    name: "a client takes a gateway's rejection for the outcome of an acquire",
    file: "client/engine/AcquireAttempt.ts",
    from: " || isProxyRejection(problem)",
    to: "",
    symptom: "a grant is neither delivered nor released",
    drive,
    runs
  },
  {
    name: "a connection outlives its closed client",
    file: "client/engine/Driver.ts",
    from: "this.#fork(connection.run)",
    to: "this.#fork(Effect.asVoid(Effect.forkDetach(connection.run)))",
    symptom: "a closed client is not idle",
    drive
  },
  {
    name: "a client drops its pending releases when its lease ends",
    file: "client/engine/ClientSession.ts",
    from: "this.isLingering ? \"background\" : \"fail\"",
    to: "\"fail\"",
    symptom: "a released lock stays held",
    drive,
    runs: ({ scope }) => scope === "single"
  }
]
