/**
 * Runs the core harness with 300 seeds. Use `npm run sim -- --seeds N` for more.
 */
import { assert, describe, it } from "@effect/vitest"
import { RequestId, SessionHash } from "../../src/lock/Identifiers.ts"
import { Entry, Payload } from "../../src/raft/Entry.ts"
import { RunStats } from "../../src/sim/core/RunStats.ts"
import { encode } from "../../src/sim/core/SimStateMachine.ts"
import { simulate, type SimulationOptions } from "../../src/sim/core/Simulation.ts"
import * as SpecConformance from "../../src/sim/core/SpecConformance.ts"
import { draw } from "../../src/sim/Scenario.ts"
import { Violation } from "../../src/sim/Violation.ts"

const seeds = 300

describe("The core harness with all kinds of faults", () => {
  it(`the core simulation violates no invariant and always recovers (${seeds} seeds)`, { timeout: 600_000 }, () => {
    const sum = new RunStats()
    for (let seed = 1; seed <= seeds; seed++) {
      const run = simulate(draw(seed))
      assert.deepStrictEqual(run.missing(["elections", "commits"]), [], `seed ${seed} has no election or no commit`)
      sum.add(run)
    }
    assert.deepStrictEqual(sum.missing(), [], "these events never occurred in any seed")
  })

  it("the core simulation repeats exactly for the same seed, and differs for another seed", () => {
    const hashOf = (seed: number) => simulate(draw(seed)).hash
    assert.strictEqual(hashOf(3), hashOf(3))
    assert.notStrictEqual(hashOf(3), hashOf(4))
  })
})

describe("The core harness", () => {
  it("the statistics of a fault-free run list the fault kinds that never occurred", () => {
    const calm = { ...draw(2), voters: 3, faults: [], huntsLeaders: false, lossRate: 0, duplicateRate: 0 }
    assert.includeMembers([...simulate(calm).missing()], ["crashes", "wipes", "cuts", "pauses", "repeated"])
  })

  it("a violation names the seed and the invariant", () => {
    const forgetful: SimulationOptions = { corruptWrite: (write) => ({ ...write, hardState: null }) }
    assert.throws(() => simulate(draw(7), forgetful), Violation, /^seed 7 at \d+ ms: durability/)
  })

  it("a mismatch with the specification reports the commands and both sets of replies", () => {
    const rules = SpecConformance.make({ reference: { apply: () => [], hash: 0 } } as never)
    const commands = [{ _tag: "EndSession", request: RequestId.make("n1/1"), session: SessionHash.make("s") }] as const
    const payload = Payload.make({ _tag: "Command", bytes: encode(commands) })
    assert.throws(
      () => rules.committed!(Entry.make({ index: 1, term: 1, time: 5, payload } as never), undefined as never),
      `entry 1 has commands ${JSON.stringify(commands)} and replies []; ` +
        `expected [{"request":"n1/1","reply":{"_tag":"SessionEnded"}}]`
    )
  })
})
