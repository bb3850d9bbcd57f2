/**
 * Table tests of the leader placement policy.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  bestMove,
  impairmentsIn,
  isPostponed,
  type Move,
  nextAutomaticCount
} from "../../../src/node/health/Placement.ts"
import { Term } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { type Case, hungDisk, slowDisk, surveyOf } from "./surveys.ts"

describe("impairmentsIn", () => {
  it.each<[string, Case, Record<string, string>]>([
    ["a stopped follower", { nodes: { n3: null }, links: { n3: "down" } }, { n3: "down" }],
    ["a follower that only the other follower can reach", { nodes: { n3: null }, links: { "n1 n3": "down" } }, {}],
    ["a follower without reports", { nodes: { n3: null }, links: { n3: "unmeasured" } }, {}],
    [
      "a slow and a diverged follower",
      { nodes: { n2: slowDisk, n3: { isDiverged: true } } },
      { n2: "sick", n3: "diverged" }
    ]
  ])("with %s", (_, given, expected) => {
    assert.deepStrictEqual(Object.fromEntries(impairmentsIn(surveyOf(given))), expected)
  })
})

describe("bestMove", () => {
  it.each<[string, Case, string | null]>([
    ["a healthy cluster", {}, null],
    ["a leader with a slow disk", { nodes: { n1: slowDisk } }, "n2 sick"],
    ["targets of different speed", { size: 5, nodes: { n1: slowDisk, n2: { syncMillis: 9 } } }, "n3 sick"],
    ["a target that has diverged", { nodes: { n1: slowDisk, n2: { isDiverged: true } } }, "n3 sick"],
    ["a leader with a hung disk", { nodes: { n1: hungDisk } }, "n2 too-slow"],
    ["a starved leader", { nodes: { n1: { lagMillis: 45 } } }, "n2 sick"],
    ["a leader with slow links", { links: { n1: 300 } }, "n2 sick"],
    ["a leader in the farthest region", { links: { "n1 n2": 65, "n1 n3": 65, "n2 n3": 30 } }, "n2 distant"],
    ["a leader in a central region", { links: { "n1 n2": 30, "n1 n3": 65, "n2 n3": 65 } }, null],
    ["a gain below 20 ms", { links: { n1: 15 } }, null],
    ["a gain below a third", { links: { n1: 100, "n2 n3": 70 } }, null],
    ["a leader under full load", { nodes: { n1: { lagMillis: 300, syncMillis: 60, isBusy: true } } }, null],
    ["a busy machine", { nodes: { n1: { lagMillis: 90 }, n2: { lagMillis: 25 }, n3: { lagMillis: 25 } } }, null],
    ["a slow follower", { nodes: { n2: hungDisk } }, null],
    ["shared slow storage", { nodes: { n1: hungDisk, n2: slowDisk, n3: slowDisk } }, null],
    ["storage near the limit", { nodes: { n1: slowDisk, n2: { syncMillis: 80 }, n3: { syncMillis: 80 } } }, null],
    ["a slow leader that every quorum needs", { nodes: { n1: slowDisk, n2: slowDisk } }, null],
    ["a hung leader and a very slow quorum", { nodes: { n1: hungDisk, n2: { syncMillis: 2_000 } } }, null],
    ["two slow disks of five", { size: 5, nodes: { n1: slowDisk, n2: slowDisk } }, "n3 sick"],
    ["a slow leader and a stopped follower", { nodes: { n1: slowDisk, n3: null }, links: { n3: "down" } }, null],
    ["a slow leader and an old follower", { nodes: { n1: slowDisk, n3: null }, links: { n3: "unmeasured" } }, null],
    [
      "a leader that may be near two old followers",
      { size: 5, nodes: { n5: null }, links: { n5: "unmeasured", "n1 n2": 1, "n1 n3": 90, "n1 n4": 90 } },
      null
    ],
    ["a single node", { size: 1, nodes: { n1: hungDisk } }, null]
  ])("with %s", (_, given, expected) => {
    const survey = surveyOf(given)
    const move = bestMove(survey, survey.voters.slice(1))
    assert.strictEqual(move && `${move.to} ${move.reason}`, expected)
  })
})

const minutes = 60_000
const transfer = (automaticCount: number, agoMillis: number) => ({ term: Term.make(4), automaticCount, agoMillis })
const moveFor = (reason: Move["reason"]): Move => ({ to: NodeId.make("n2"), reason, fromMillis: 100, toMillis: 1 })

describe("isPostponed", () => {
  it.each<[Move["reason"], number, number]>([
    ["distant", 0, 10 * minutes],
    ["distant", 1, minutes],
    ["distant", 2, 2 * minutes],
    ["sick", 1, 5_000],
    ["sick", 3, 20_000],
    ["sick", 2_000, 15 * minutes],
    ["too-slow", 20, minutes]
  ])("a %s leader, after %i automatic transfers, waits for %i ms", (reason, count, millis) => {
    assert.isTrue(isPostponed(moveFor(reason), transfer(count, millis - 1), Term.make(5)))
    assert.isFalse(isPostponed(moveFor(reason), transfer(count, millis), Term.make(5)))
  })

  it("a requested transfer protects neither a sick leader nor the leader of a later term", () => {
    assert.isFalse(isPostponed(moveFor("sick"), transfer(0, 0), Term.make(5)))
    assert.isFalse(isPostponed(moveFor("distant"), transfer(0, 0), Term.make(6)))
  })

  it("the backoff starts over after 30 minutes without a transfer", () => {
    const previous = [null, transfer(3, 30 * minutes - 1), transfer(3, 30 * minutes)]
    assert.deepStrictEqual(previous.map(nextAutomaticCount), [1, 4, 1])
  })
})
