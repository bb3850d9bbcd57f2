/** The dashboard's assessment of cluster health: the headline, when each fault began, and replication lag. */
import { assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { timeOfDay } from "../../src/dashboard/Format.ts"
import { describeNode, fallbackNodes, healthOf, lagOf, withStartTimes } from "../../src/dashboard/Health.ts"
import { leaderless, overviewOf, type Scenario, uptimeMs } from "./Overviews.ts"

const now = new Date(2026, 0, 31, 12).getTime()

const clusterOf = (scenario: Scenario) => withStartTimes(overviewOf(scenario), now, [])

/** Returns the detail below the headline. */
const assertHeadline = (tone: string, title: string, scenario: Scenario) => {
  const health = healthOf(clusterOf(scenario))
  assert.deepStrictEqual([health.tone, health.title], [tone, title])
  return health.detail
}

const describeAt = (index: number, scenario: Scenario) => {
  const nodes = clusterOf(scenario)
  return describeNode(nodes, nodes[index]!)
}

beforeEach(() => {
  vi.setSystemTime(now)
  return () => vi.useRealTimers()
})

describe("The headline", () => {
  it("the headline is green if every node follows the leader and reaches all peers", () => {
    assertHeadline("good", "All 3 nodes are healthy", {})
  })

  it("the headline reports a node that is down, since when, and that the quorum is at risk", () => {
    assert.strictEqual(
      assertHeadline("bad", "node2 is down", { down: ["node2"] }),
      "Since 11:59:00 (1 min). node3 is the leader and is granting locks. " +
        "2 of 3 voters available; one more failure loses the quorum."
    )
  })

  it("the headline reports a partitioned node as one fault, although it responds over HTTP", () => {
    const cuts = [["node1", "node2"], ["node2", "node3"]] as const
    assertHeadline("bad", "node2 is partitioned", { cuts, views: { node2: leaderless } })
  })

  it("a new node that lacks one link is starting and counts toward the quorum, unless the link was cut", () => {
    const [links, views] = [[["node1", "node2"]], { node2: { uptimeMs: 9999 } }] as const
    assert.match(assertHeadline("warn", "node2 is starting", { unlinked: links, views }), /is granting locks\.$/)
    assertHeadline("warn", "node1 and node2 cannot reach each other", { cuts: links, views })
    assertHeadline("good", "All 3 nodes are healthy", { views })
  })

  it("a partitioned leader is not said to grant locks, although a quorum of voters is available", () => {
    const detail = assertHeadline("bad", "node3 is partitioned", { cuts: [["node3", "node1"], ["node3", "node2"]] })
    assert.include(detail, "may be unable to grant locks. 2 of 3 voters available")
  })

  it("a diagnosis appears once in the headline, in the words of the affected node, and in the node list", () => {
    const slow = (time: string) => ({
      diagnoses: [{ nodeId: "node2", cause: "disk", message: `node2: disk syncs take ${time}` }] as const
    })
    const views = { node1: slow("1.0 s"), node2: slow("2.0 s"), node3: slow("1.5 s") }
    assertHeadline("warn", "node2: disk syncs take 2.0 s", { views })
    assert.strictEqual(describeAt(1, { views }), "slow disk")
  })

  it("an overloaded node is described by its other diagnosis, if it has one", () => {
    const overload = { nodeId: "node2", cause: "overload", message: "" } as const
    assert.strictEqual(describeAt(1, { views: { node2: { diagnoses: [overload] } } }), "overloaded")
    const diagnoses = [overload, { ...overload, cause: "disk" }] as const
    assert.strictEqual(describeAt(1, { views: { node2: { diagnoses } } }), "slow disk")
  })

  it("the headline reports a missing link as one fault, although it also has a diagnosis", () => {
    const diagnoses = [{ nodeId: "node2", cause: "link", peer: "node1", message: "node2: no link to node1" }] as const
    const scenario = { unlinked: [["node1", "node2"]], views: { node3: { diagnoses } } } as const
    assertHeadline("warn", "node1 and node2 cannot reach each other", scenario)
  })

  it("the headline warns of a node without a leader, and of a stale leader", () => {
    assertHeadline("warn", "node2 has no leader", { views: { node2: leaderless } })
    const stale = { state: "LEADER", leaderId: "node1", term: 1 } as const
    assertHeadline("warn", "node1 is a stale leader", { views: { node1: stale } })
  })

  it("the headline names both ends of a broken link, whichever end reports it", () => {
    assertHeadline("warn", "node1 and node2 cannot reach each other", { cuts: [["node2", "node1"]] })
    assertHeadline("warn", "node1 and node3 cannot reach each other", { unlinked: [["node1", "node3"]] })
  })

  it("the headline reports only the full disk if a stale leader also has a full disk", () => {
    const full = { state: "LEADER", leaderId: "node1", term: 1, stalled: "no space" } as const
    assertHeadline("bad", "node1 cannot write its log", { views: { node1: full } })
  })

  it("the headline names one fault, and the detail lists the rest, if there are more than two", () => {
    const detail = assertHeadline("bad", "node1 is down, and 2 more faults", {
      down: ["node1"],
      cuts: [["node2", "node3"]],
      views: { node2: { ...leaderless, stalled: "no space" } }
    })
    assert.include(detail, "node2 cannot write its log. node2 and node3 cannot reach each other.")
  })

  it("the headline is red without a leader, and states the size of the quorum", () => {
    const scenario = { down: ["node1", "node2"], views: { node3: leaderless } }
    const detail = assertHeadline("bad", "No leader: locks cannot be acquired or released", scenario)
    assert.match(detail, /node1 is down\. node2 is down\. 1 of 3 voters available; a quorum needs 2\.$/)
  })

  it("the loss of the leader is dated by the last node that had one, ignoring restarted nodes", () => {
    const views = {
      node1: { ...leaderless, leaderMs: 300_000 },
      node2: { ...leaderless, leaderMs: 5000, uptimeMs: 5000 },
      node3: { ...leaderless, leaderMs: 30_000 }
    }
    assert.match(healthOf(clusterOf({ views })).detail, /^Since 11:59:30 /)
  })
})

describe("The time since which a node is down", () => {
  it("a node is shown as down since the last peer lost its connection to it", () => {
    const scenario = { down: ["node1"], linkMs: { node2: 90_000, node3: 11_000 } }
    assert.strictEqual(describeAt(0, scenario), "down since 11:59:49 (11 s)")
  })

  it("a node's downtime is shown as a lower bound if a peer has restarted since", () => {
    const scenario = { down: ["node1"], linkMs: { node3: 11_000 }, views: { node3: { uptimeMs: 11_000 } } }
    assert.strictEqual(describeAt(0, scenario), "down for at least 11 s")
  })

  it("no downtime is shown for an unreachable node while a peer is still connected to it", () => {
    const [first, ...peers] = clusterOf({ unlinked: [["node2", "node1"]] })
    const unreachable = { ...first!, view: null, silence: "is silent" }
    assert.strictEqual(describeNode([unreachable, ...peers], unreachable), "unreachable")
  })

  it("the time since which a node is down does not change when a later response is delayed", () => {
    const later = { uptimeMs: uptimeMs + 1000 }
    const overview = overviewOf({
      down: ["node1"],
      linkMs: { node2: 61_000, node3: 61_000 },
      views: { node2: later, node3: later }
    })
    const nodes = withStartTimes(overview, now + 1000 + 4000, clusterOf({ down: ["node1"] }))
    assert.include(describeNode(nodes, nodes[0]!), `since ${timeOfDay(now - 60_000)}`)
  })
})

describe("Replication lag", () => {
  const lagOfNode1 = (scenario: Scenario) => {
    const nodes = clusterOf(scenario)
    return lagOf(nodes, nodes[0]!.view!)
  }

  it("a node's lag excludes entries that the node has committed but never acknowledged to the new leader", () => {
    assert.strictEqual(lagOfNode1({ lagEntries: 5299, views: { node1: { commitIndex: 4526 } } }), 773)
  })

  it("a node's lag excludes entries that the node has acknowledged but not yet committed", () => {
    assert.strictEqual(lagOfNode1({ lagEntries: 2, views: { node1: { commitIndex: 4526 } } }), 2)
  })
})

describe("The description of a node", () => {
  it("a node's description gives its role, or its most serious fault", () => {
    const partition = { cuts: [["node1", "node2"], ["node3", "node1"]] } as const
    assert.strictEqual(describeAt(0, {}), "follower, up to date")
    assert.strictEqual(describeAt(2, {}), "leader")
    assert.strictEqual(describeAt(0, { cuts: [["node1", "node2"]] }), "cannot reach node2")
    assert.strictEqual(describeAt(0, partition), "partitioned")
    assert.strictEqual(describeAt(2, partition), "leader")
    assert.strictEqual(describeAt(0, { views: { node1: { state: "LEADER", term: 1 } } }), "stale leader")
    assert.strictEqual(describeAt(0, { views: { node1: { stalled: "no space" } } }), "cannot write")
  })
})

describe("The fallback nodes", () => {
  const fallbacksFor = (...silences: ReadonlyArray<string | null>) => {
    const nodes = clusterOf({}).map((node, index) => {
      const silence = silences[index - 1] ?? null
      return silence === null ? node : { ...node, view: null, silence }
    })
    return fallbackNodes(nodes).map(({ nodeId }) => nodeId)
  }

  it("the fallback nodes are those that responded, or else those that timed out, but never dead nodes", () => {
    assert.deepStrictEqual(fallbacksFor(null, "is silent"), ["node2"])
    assert.deepStrictEqual(fallbacksFor("is away", "is silent"), ["node3"])
    assert.deepStrictEqual(fallbacksFor("is away", "is away"), [])
  })
})
