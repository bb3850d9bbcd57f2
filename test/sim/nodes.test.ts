/**
 * Runs the node harness with a few seeds. Use `npm run sim -- --harness node --seeds N` for more.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { drawNodeScenario, type NodeFaultKind, type NodeScenario, withSingleFault } from "./nodes/NodeScenario.ts"
import { simulateNodes } from "./nodes/NodeSimulation.ts"
import type { NodeStats } from "./nodes/NodeStats.ts"

const timeoutMillis = 300_000

/** Runs the scenarios, and asserts that each of these counts is positive in one of them. */
const assertReaches = Effect.fnUntraced(
  function*(scenarios: ReadonlyArray<NodeScenario>, names: ReadonlyArray<keyof NodeStats>) {
    const runs = yield* Effect.forEach(scenarios, (scenario) => simulateNodes(scenario))
    assert.deepStrictEqual(names.filter((name) => runs.every(({ counts }) => counts[name] === 0)), [])
  }
)

/** A run in which only the leader has a fault. `other` selects its severity. */
const onLeader = (kind: NodeFaultKind, other = 0, isIdle = false): NodeScenario => {
  const scenario = withSingleFault(1, kind)
  const faults = scenario.faults.map((fault) => Object.assign(fault, { other }))
  return { ...scenario, voters: 3, includesLeader: true, isIdle, faults }
}

describe("A simulated cluster of complete nodes", () => {
  it.live(
    "is safe while all nodes have faults, and recovers",
    () =>
      assertReaches(
        [...[6, 37, 47].map(drawNodeScenario), onLeader("pause")],
        [
          ...["rpcMessages", "streamMessages", "httpRequests", "closedClients", "lateRequests"] as const,
          ...["sessionless", "redisLocks", "etcdLocks", "grantsByKey", "changes"] as const,
          ...["commits", "grants", "elections", "matchingHashes", "reads", "visits", "cancellations"] as const,
          ...["pauses", "clientPartitions", "linksEnded", "accessChanges"] as const,
          ...["fault crash", "fault restart", "fault pause", "fault clock-back"] as const,
          ...["kills", "brokenDisks", "snapshotFetches"] as const
        ]
      ),
    timeoutMillis
  )

  it.live(
    "serves the clients of all ports and rejects revoked keys while the leader's disk stays full",
    () =>
      assertReaches(
        [drawNodeScenario(70)],
        ["fault full-disk", "stale: behind", "revokedKeyUses", "foreignUses", "redisLocksByKey", "etcdLocksByKey"]
      ),
    timeoutMillis
  )

  it.live.each([["hung-disk", 0], ["starve", 0.999], ["lossy-links", 0]] as const)(
    "keeps every lock, keeps granting and names the cause when its leader has the fault %j",
    ([kind, severity]) => assertReaches([onLeader(kind, severity)], [`fault ${kind}`]),
    timeoutMillis
  )

  it.live("repairs corrupt disks and a diverged state", () =>
    assertReaches(
      [onLeader("corrupt", 0, true), onLeader("corrupt-all", 0, true), onLeader("diverge")],
      ["interruptedRepairs", "repairedMajorities", "logRewrites", "snapshotRewrites", "divergenceRepairs"]
    ), timeoutMillis)

  it.live("has identical events and counts for the same seed", () =>
    Effect.gen(function*() {
      const record = Effect.gen(function*() {
        const lines: Array<string> = []
        const note = (now: () => number) => (kind: string, text: string) => void lines.push(`${now()} ${kind} ${text}`)
        const scenario = { ...drawNodeScenario(12), faultyMillis: 3_000 }
        return { ...yield* simulateNodes(scenario, (now) => ({ isEnabled: true, note: note(now) })), lines }
      })
      const first = yield* record
      assert.isAbove(first.lines.length, 10)
      assert.deepStrictEqual(yield* record, first)
    }), timeoutMillis)
})
