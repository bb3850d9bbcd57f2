/** The dashboard's history, merged from samples that nodes record at different moments. */
import { assert, describe, it } from "@effect/vitest"
import type { NodeView } from "../../src/api/ClusterOverview.ts"
import { append, downsample, fromRecorded, type Sample, termChanges } from "../../src/dashboard/ClusterHistory.ts"

const counts = { releases: 0, expiries: 0, waitSeconds: 0, commits: 0, commitSeconds: 0, appends: 0, appendSeconds: 0 }

const sample = (
  agoMs: number,
  state: NodeView["state"],
  grants: number,
  leaderId: string | null = "node1",
  linked = ["node1", "node2"]
) => ({
  agoMs,
  state,
  term: 2,
  leaderId,
  linked,
  lastApplied: grants,
  uptimeMs: 100_000 - agoMs,
  heldCount: 1,
  waitingCount: 0,
  counts: { ...counts, grants }
})

const rolesOf = (samples: ReadonlyArray<Sample>, nodeId: string) => samples.map(({ roles }) => roles[nodeId])

describe("The cluster history", () => {
  it("the history aligns recorded samples to equal steps and computes rates per second", () => {
    const history = fromRecorded([
      {
        nodeId: "node1",
        samples: [sample(11_000, "LEADER", 10), sample(6000, "LEADER", 20), sample(1000, "LEADER", 45)]
      },
      { nodeId: "node2", samples: [sample(9500, "FOLLOWER", 10), sample(4500, "FOLLOWER", 20)] }
    ], 1000)
    assert.deepStrictEqual(history.map(({ at }) => at), [990, 995])
    assert.deepStrictEqual(rolesOf(history, "node2"), ["FOLLOWER", "FOLLOWER"])
    assert.deepStrictEqual(history.map(({ rates }) => rates.grants), [null, 2])
  })

  it("the history shows an unknown role where a connected node missed a sample", () => {
    const nodes = [
      { nodeId: "node1", samples: [15, 10, 5].map((ago) => sample(ago * 1000, "LEADER", 1)) },
      { nodeId: "node2", samples: [sample(15_000, "FOLLOWER", 1), sample(5000, "FOLLOWER", 1)] }
    ]
    assert.deepStrictEqual(rolesOf(fromRecorded(nodes, 1000), "node2"), ["FOLLOWER", "UNKNOWN", "FOLLOWER"])
    assert.deepStrictEqual(fromRecorded([{ nodeId: "node1", samples: [] }, { nodeId: "node2", samples: [] }], 1000), [])
    assert.deepStrictEqual(fromRecorded([], 1000), [])
  })

  it("the history infers the roles of a node before its restart from the samples of its peers", () => {
    const history = fromRecorded([
      {
        nodeId: "node1",
        samples: [
          sample(20_000, "FOLLOWER", 1, "node2", ["node2", "node3"]),
          sample(15_000, "CANDIDATE", 1, "node2", ["node3"]),
          sample(10_000, "LEADER", 1, "node1", ["node2", "node3"]),
          sample(5000, "LEADER", 1, "node1", ["node2", "node3"])
        ]
      },
      { nodeId: "node2", samples: [sample(5000, "FOLLOWER", 1)] },
      { nodeId: "node3", samples: [] }
    ], 1000)
    assert.deepStrictEqual(rolesOf(history, "node2"), ["LEADER", "DOWN", "FOLLOWER", "FOLLOWER"])
    assert.deepStrictEqual(rolesOf(history, "node3"), ["FOLLOWER", "FOLLOWER", "FOLLOWER", "FOLLOWER"])
  })

  it("the history shows a dead node as the leader for as long as one peer followed it", () => {
    const history = fromRecorded([
      { nodeId: "node1", samples: [] },
      { nodeId: "node2", samples: [sample(5000, "PRE_CANDIDATE", 1, null, ["node3"])] },
      { nodeId: "node3", samples: [sample(5000, "FOLLOWER", 1, "node1")] }
    ], 1000)
    assert.deepStrictEqual(rolesOf(history, "node1"), ["LEADER"])
  })

  it("the history takes the disk latency from a follower if the leader's samples are lost", () => {
    const samples = [1, 2].map((step) => ({
      ...sample(15_000 - 5000 * step, "FOLLOWER", step),
      counts: { ...counts, grants: step, appends: 10 * step, appendSeconds: step }
    }))
    const history = fromRecorded([{ nodeId: "node1", samples: [] }, { nodeId: "node2", samples }], 1000)
    assert.deepInclude(history.at(-1)?.rates, { appendMs: 100, commitMs: null })
  })

  it("the history marks a leader as stale if a later term has another leader", () => {
    const history = append(
      [],
      [
        { nodeId: "node1", view: sample(0, "LEADER", 1) },
        { nodeId: "node2", view: { ...sample(0, "LEADER", 1, "node2"), term: 3 } }
      ],
      1000
    )
    assert.deepStrictEqual(history[0]?.roles, { node1: "STALE_LEADER", node2: "LEADER" })
  })

  it("the history does not report a new term after a gap if the term is unchanged", () => {
    const history = [[1000, 2], [1060, 2], [1061, 3]].reduce<ReadonlyArray<Sample>>(
      (before, [at = 0, term = 0]) =>
        append(before, [{ nodeId: "node1", view: { ...sample(0, "LEADER", 1), term } }], at),
      []
    )
    assert.deepStrictEqual(history.map(({ isGap }) => isGap), [false, true, false, false])
    assert.deepStrictEqual(termChanges(history).map(({ at }) => at), [1061])
  })

  it("the history has no counts while a node's state is stale or unknown, and no rate for its catching up", () => {
    const history = [0, 10_000, null, 0, 0].reduce<ReadonlyArray<Sample>>((before, stateAgeMs, step) => {
      const view = { ...sample(20_000 - 5000 * step, "FOLLOWER", 10 * step), stateAgeMs }
      return append(before, [{ nodeId: "node1", view }], 1000 + 5 * step)
    }, [])
    assert.deepStrictEqual(history.map(({ newest }) => newest?.heldCount), [1, undefined, undefined, 1, 1])
    assert.deepStrictEqual(history.map(({ rates }) => rates.grants), [null, null, null, null, 2])
  })

  it("the history computes rates per sample interval, not per poll", () => {
    // Two grants per second, reported in batches of ten.
    let history: ReadonlyArray<Sample> = []
    for (let at = 0; at <= 20; at++) {
      const view = { ...sample(0, "LEADER", 10 * Math.floor(at / 5)), uptimeMs: (100 + at) * 1000 }
      history = append(history, [{ nodeId: "node1", view }], 1000 + at)
    }
    assert.deepStrictEqual(downsample(history).map(({ at }) => at), [1000, 1005, 1010, 1015, 1020])
    assert.deepStrictEqual(history.slice(5).map(({ rates }) => rates.grants), Array.from({ length: 16 }, () => 2))
  })
})
