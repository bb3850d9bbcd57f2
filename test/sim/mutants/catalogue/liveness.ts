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
    file: "raft/QuorumCheck.ts",
    from: "isNew(state) && commitIndex < role.opening",
    to: "false",
    symptom: "does not bootstrap",
    drive: "core-liveness"
  },
  {
    name: "a leader that cannot commit blocks a healthy majority",
    file: "raft/Leadership.ts",
    from: "QuorumCheck.isNew(state) ? null",
    to: "true ? null",
    symptom: "nothing is committed",
    drive: "core-liveness"
  },
  {
    name: "a blocked leader ignores the voters that it has not reached in its term",
    file: "raft/Resignation.ts",
    from: "storeIdOf(state, nodeId) ?? storeId",
    to: "storeIdOf(state, nodeId)",
    symptom: "nothing is committed",
    drive: "core-liveness"
  },
  {
    name: "a leader resigns for a campaign that its successor has not reported",
    file: "raft/Resignation.ts",
    from: "?.reporters.has(successor) === true",
    to: "?.reporters.size > 0",
    symptom: "a leader that can commit is replaced",
    drive: "core-liveness"
  },
  {
    name: "a leader resigns for the campaign of a node whose disk is as slow as its quorum",
    file: "raft/Resignation.ts",
    from: "syncMillis < electionMillisMin ||",
    to: "true ||",
    symptom: "a leader that can commit is replaced",
    drive: "core-liveness"
  },
  {
    name: "one retransmission deposes a leader",
    file: "raft/QuorumCheck.ts",
    from: "return role.heartbeats - (role.checkedHeartbeats[0] ?? 0)",
    to: "return 0",
    symptom: "a leader that can commit is replaced",
    drive: "core-liveness"
  },
  {
    name: "each node breaks the first tie by its own list of peers",
    file: "raft/Election.ts",
    from: "ids : ids.toSorted()",
    to: "ids : ids",
    symptom: "the bootstrap took",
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
