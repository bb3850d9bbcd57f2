/**
 * Table tests of the diagnosis, and of the rules for turning clients away and delaying a candidacy.
 */
import { assert, describe, it } from "@effect/vitest"
import { ClusterHealth } from "../../../src/node/health/ClusterHealth.ts"
import {
  diagnose,
  expiringCertificate,
  overload,
  shouldDelayCandidacy,
  shouldReportUnready
} from "../../../src/node/health/Diagnosis.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { type Case, hungDisk, slowDisk, surveyOf } from "./surveys.ts"

const starved = (id: string, lag: string) => `${id}: the process is starved of CPU, and its event loop lags by ${lag}`

describe("diagnose", () => {
  it.each<[string, Case, ReadonlyArray<string>]>([
    ["a healthy cluster", {}, []],
    ["a single healthy node", { size: 1 }, []],
    ["syncs just below the limit", { nodes: { n2: { syncMillis: 99 } } }, []],
    ["a slow disk", { nodes: { n2: { syncMillis: 2_000 } } }, ["n2: disk syncs take 2.0 s"]],
    ["a hung disk", { nodes: { n1: hungDisk } }, ["n1: a disk sync has taken more than 30 s, so the disk may be hung"]],
    ["a starved process", { nodes: { n3: { lagMillis: 45 } } }, [starved("n3", "45 ms")]],
    ["syncs that the lag explains", { nodes: { n3: { lagMillis: 60, syncMillis: 150 } } }, [starved("n3", "60 ms")]],
    ["some lag with a long election timeout", { nodes: { n3: { lagMillis: 45 } }, electionMillisMin: 3_000 }, []],
    ["a busy process", { nodes: { n1: { lagMillis: 200, isBusy: true } } }, []],
    ["a busy machine", { nodes: { n1: { lagMillis: 90 }, n2: { lagMillis: 30 }, n3: { lagMillis: 25 } } }, []],
    ["a single node with severe lag", { size: 1, nodes: { n1: { lagMillis: 900 } } }, [starved("n1", "900 ms")]],
    [
      "an overloaded process",
      { nodes: { n1: { lagMillis: 500, isBusy: true } } },
      ["n1: the process is overloaded, and its event loop lags by 500 ms"]
    ],
    ["a node with slow links", { links: { n1: 600 } }, ["n1: round trips to its peers take 600 ms"]],
    ["a slow and a missing link", { links: { n3: 400, "n1 n3": "down" } }, [
      "n3: round trips to its peers take 400 ms"
    ]],
    ["one slow link", { links: { "n1 n2": 300 } }, ["n2: round trips to n1 take 300 ms"]],
    ["three regions", { links: { "n1 n2": 30, "n1 n3": 70, "n2 n3": 100 } }, []],
    ["a follower cut off from the leader", { links: { "n1 n2": "down" } }, ["n2: no link to the leader, n1"]],
    [
      "the same, as that follower sees it",
      { self: "n2", nodes: { n1: null, n2: { leader: null } }, links: { "n1 n2": "down" } },
      ["n2: no link to the leader, n1"]
    ],
    ["a stopped node", { nodes: { n3: null }, links: { n3: "down" } }, []],
    ["a node of an older release", { nodes: { n3: null }, links: { n3: "unmeasured" } }, []]
  ])("names the causes in %s", (_, given, expected) => {
    assert.deepStrictEqual(diagnose(surveyOf(given)).map(({ message }) => message), expected)
  })

  it("an expiring certificate is described with the time that is left", () => {
    const messageAt = (millis: number) => expiringCertificate(NodeId.make("n1"), "CA certificate", millis).message
    assert.strictEqual(messageAt(6.5 * 86_400_000), "n1: the CA certificate expires in 6 days")
    assert.strictEqual(messageAt(0), "n1: the CA certificate has expired")
  })
})

describe("shouldReportUnready", () => {
  it.each<[string, Case, boolean]>([
    ["a hung disk", { nodes: { n1: hungDisk } }, true],
    ["a disk that is slow but in time", { nodes: { n1: { syncMillis: 999 } } }, false],
    ["a process that is paused most of the time", { nodes: { n1: { lagMillis: 800 } } }, true],
    ["an overloaded process", { nodes: { n1: { lagMillis: 800, isBusy: true } } }, false],
    ["a shared overload", { nodes: { n1: { lagMillis: 800 }, n2: { lagMillis: 800, isBusy: true } } }, false],
    ["a peer with half the severe lag", { nodes: { n1: { lagMillis: 400 }, n2: { lagMillis: 200 } } }, false],
    ["a hung disk and a lagging peer", { nodes: { n1: hungDisk, n2: { lagMillis: 300 } } }, true],
    ["a slow link and a lagging peer", { self: "n2", links: { n2: 600 }, nodes: { n3: { lagMillis: 300 } } }, true],
    ["a peer with less lag", { nodes: { n1: { lagMillis: 400 }, n2: { lagMillis: 199 } } }, true],
    ["a follower far from both peers", { self: "n2", links: { n2: 600 } }, true],
    ["a follower whose leader is far from everyone", { self: "n2", links: { n1: 600 } }, false],
    ["shared slow storage", { nodes: { n1: hungDisk, n2: hungDisk, n3: hungDisk } }, false],
    ["two hung disks of three", { nodes: { n1: hungDisk, n2: hungDisk } }, false],
    ["a hung disk and an unknown peer", { nodes: { n1: hungDisk, n2: null } }, false],
    ["a hung disk and a peer without a leader", { nodes: { n1: hungDisk, n2: { leader: null } } }, false],
    ["a single node with a hung disk", { size: 1, nodes: { n1: hungDisk } }, false]
  ])("with %s", (_, given, expected) => assert.strictEqual(shouldReportUnready(surveyOf(given)), expected))
})

describe("shouldDelayCandidacy", () => {
  it.each<[string, Case, boolean]>([
    ["a healthy node", {}, false],
    ["a slow disk", { nodes: { n1: slowDisk } }, true],
    ["slow links", { links: { n1: 300 } }, true],
    ["shared slow storage", { nodes: { n1: slowDisk, n2: slowDisk, n3: slowDisk } }, false],
    ["a slow disk and unknown peers", { nodes: { n1: slowDisk, n2: null, n3: null } }, false]
  ])("with %s", (_, given, expected) => assert.strictEqual(shouldDelayCandidacy(surveyOf(given)), expected))
})

describe("ClusterHealth", () => {
  it("a diagnosis begins after three checks, survives one good check, and ends after three", () => {
    const health = new ClusterHealth()
    const checks = [true, false, true, true, true, false, true, false, false, false].map((isSlow) => {
      const { began, ended } = health.check(surveyOf({ nodes: isSlow ? { n2: slowDisk } : {} }), [])
      return `${health.diagnoses.length}${"+".repeat(began.length)}${"-".repeat(ended.length)}`
    })
    assert.deepStrictEqual(checks, ["0", "0", "0", "0", "1+", "1", "1", "1", "1", "0-"])
  })
})

it.each([
  ["n2", [true, true, true, false]],
  ["n1", [false, false, false, false]]
])("after one report of saturation from the leader n1, %s counts as overloaded at the checks %j", (self, expected) => {
  const health = new ClusterHealth()
  const found = expected.map((_, check) => {
    health.check(surveyOf({ self, nodes: check === 0 ? { n1: { isSaturated: true } } : {} }), [])
    return health.isOverloaded
  })
  assert.deepStrictEqual(found, expected)
})

it.each([
  [249, 2_000, []],
  [250, Infinity, ["n1: overloaded, queueing 900 requests for up to 250 ms"]],
  [0, 1_999, ["n1: overloaded, rejecting new work"]],
  [4_200, 0, ["n1: overloaded, queueing 900 requests for up to 4.2 s and rejecting new work"]]
])("a queue delay of %d ms and a rejection %d ms ago are diagnosed as %j", (delayMillis, agoMillis, expected) => {
  const found = overload(NodeId.make("n1"), { queued: 900, delayMillis, sinceRejectionMillis: agoMillis })
  assert.deepStrictEqual(found.map(({ message }) => message), expected)
})
