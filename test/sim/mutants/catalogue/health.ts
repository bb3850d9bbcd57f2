/**
 * Mutants of leader placement, the diagnosis and the transport's timeouts. They cost availability and not safety, so
 * tests detect them instead of the simulator.
 */
import type { Mutant } from "../Mutant.ts"

const placement = { file: "node/health/Placement.ts", test: "test/node/health/Placement.test.ts" }
const diagnosis = { file: "node/health/Diagnosis.ts", test: "test/node/health/Diagnosis.test.ts" }
const slowNodes = "test/scenarios/cluster/SlowNodes.test.ts"

export const healthMutants: ReadonlyArray<Mutant> = [
  {
    ...placement,
    name: "an unknown member is assumed to be fast",
    from: "commitMillis(survey, to, Infinity)",
    to: "commitMillis(survey, to, 0)"
  },
  {
    ...placement,
    name: "an unknown member is assumed to be slow",
    from: "quorumMillis(survey, self, 0)",
    to: "quorumMillis(survey, self, Infinity)"
  },
  {
    ...placement,
    name: "a slow leader yields to a quorum that is too slow to elect a leader",
    from: " || best.toMillis >= electionMillisMin",
    to: ""
  },
  {
    ...placement,
    name: "a requested transfer protects a sick leader",
    from: "return reason === \"distant\" && term",
    to: "return term"
  },
  {
    ...diagnosis,
    name: "a busy leader counts as starved",
    from: "report === undefined || report.isBusy ||",
    to: "report === undefined ||"
  },
  {
    ...diagnosis,
    name: "all nodes on shared slow storage become unready",
    from: "return serving.length >= quorumOf(survey)",
    to: "return true"
  },
  {
    name: "the next leader does not learn of a transfer",
    file: "node/health/HealthExchange.ts",
    from: "this.#transfer?.isOwn === true ? this.lastTransfer : null",
    to: "null",
    test: slowNodes
  },
  {
    name: "a slow leader takes a frozen follower for a healthy one",
    file: "raft/Resignation.ts",
    from: "?.reporters.has(successor) === true",
    to: "?.active === false",
    test: slowNodes
  },
  {
    name: "a follower dates its state by the arrival of heartbeats",
    file: "node/Freshness.ts",
    from: "isProbeLate ? null",
    to: "false ? null",
    test: "test/scenarios/cluster/StaleState.test.ts"
  },
  {
    name: "a sick node campaigns as early as a healthy one",
    file: "node/time/ElectionTimer.ts",
    from: "this.#health.delaysCandidacy ?",
    to: "false ?",
    test: slowNodes
  },
  {
    name: "a transfer over a slow link is aborted too early",
    file: "raft/LeadershipTransfer.ts",
    from: "checksMax + extraChecks",
    to: "checksMax",
    test: slowNodes
  },
  {
    name: "the idle timeout ignores the election timeout",
    file: "transport/Timeouts.ts",
    from: "Math.max(1_000, 2 * electionMillisMax)",
    to: "1_250",
    test: "test/scenarios/cluster/SlowLinks.test.ts"
  }
]
