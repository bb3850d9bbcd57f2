/**
 * Tests which voter a leader asks to campaign when it resigns, or transfers leadership without a target.
 */
import { assert, describe, it } from "@effect/vitest"
import { Event } from "../../src/raft/Event.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import { appended, from, leader, play, sent } from "./support/build.ts"

const followers = ["n2", "n3"]

describe.each([
  ["resigns", Event.Diverged()],
  ["transfers leadership", Event.TransferRequested({ to: null })]
])("A leader that %s", (_, event) => {
  it.each<readonly [string, Record<string, "diverged" | "sick">, ReadonlyArray<string>, ReadonlyArray<string>]>([
    ["chooses the first of two healthy voters", {}, followers, ["n2"]],
    ["skips a diverged voter", { n2: "diverged" }, followers, ["n3"]],
    ["skips a sick voter", { n2: "sick" }, followers, ["n3"]],
    ["prefers a sick voter to a diverged one", { n2: "diverged", n3: "sick" }, followers, ["n3"]],
    ["prefers a sick voter to one that lacks committed entries", { n3: "sick" }, ["n3"], ["n3"]],
    ["chooses no voter if all have diverged", { n2: "diverged", n3: "diverged" }, followers, []]
  ])("%s", (_, health, upToDate, expected) => {
    const state = leader({ log: [1] })
    const played = play(
      state,
      Event.Persisted({ term: state.term, index: state.log.lastIndex }),
      ...upToDate.map((id) => from(id, appended({ term: state.term, match: state.log.lastIndex }))),
      Event.HealthChanged({ impairments: new Map(Object.entries(health).map(([id, one]) => [NodeId.make(id), one])) }),
      event
    )
    const chosen = followers.filter((id) => sent(played, id).some(({ _tag }) => _tag === "TimeoutNow"))
    assert.deepStrictEqual(chosen, expected)
  })
})
