/**
 * Bugs of earlier releases that need a lasting fault or a client that closes. The simulator must find each of them.
 */
import type { Mutant } from "../Mutant.ts"

const drive = "node"
const runs: NonNullable<Mutant["runs"]> = ({ scope }) => scope === "minority"

export const livenessMutants: ReadonlyArray<Mutant> = [
  {
    name: "simultaneous pre-candidates do not break the tie",
    file: "raft/Election.ts",
    from: "granted ? breakTie",
    to: "false ? breakTie",
    symptom: "the failover took",
    drive: "core-liveness"
  },
  {
    name: "a new leader is deposed before its first responses arrive",
    file: "raft/Leadership.ts",
    from: "isNew && state.commitIndex < role.opening",
    to: "false",
    symptom: "does not bootstrap",
    drive: "core-liveness"
  },
  {
    name: "a leader that cannot commit blocks a healthy majority",
    file: "raft/Leadership.ts",
    from: "!isNew && blocksQuorum",
    to: "false && blocksQuorum",
    symptom: "no stable leader",
    drive: "core-liveness"
  },
  {
    name: "a learner must acknowledge within one quorum check",
    file: "raft/Promotion.ts",
    from: "role.checkedIndexes[0]",
    to: "role.checkedIndexes.at(-1)",
    symptom: "is not promoted",
    drive: "core-liveness"
  },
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
