/**
 * The tutorial's simulation is deterministic in both directions of time, and stays safe under arbitrary user actions.
 */
import { assert, describe, it } from "@effect/vitest"
import { type TimedAction, Timeline } from "../../src/learn/ActionTimeline.ts"
import * as Permalink from "../../src/learn/Permalink.ts"
import { advance, begin } from "../../src/learn/Simulation.ts"
import { perform, type UserAction } from "../../src/learn/UserActions.ts"
import type { World } from "../../src/learn/World.ts"
import * as RaftLog from "../../src/raft/RaftLog.ts"
import { Rng } from "../../src/sim/Rng.ts"
import { fingerprint } from "./fingerprint.ts"

const nodes = ["node1", "node2", "node3", "node4", "node5", "node6"]
const clients = ["ann", "bob", "cyd"]

const nodeVerbs = ["kill", "start", "start", "freeze", "thaw", "thaw", "isolate", "timeout", "snapshot", "remove"]
const clientVerbs = ["acquire", "acquire", "release", "write", "pause", "resume"]

const randomAction = (rng: Rng): UserAction => {
  const one = rng.next()
  if (one < 0.45) return [rng.pick(nodeVerbs), rng.pick(nodes)]
  if (one < 0.8) return [rng.pick(clientVerbs), rng.pick(clients)]
  if (one < 0.9) return [rng.pick(["cut", "heal", "slow"]), rng.pick(nodes), rng.pick(nodes)]
  return rng.pick<UserAction>([["mend"], ["mend"], ["loss", "20"], ["add"], ["lose", "300"]])
}

const randomScript = (seed: number, count = 30): ReadonlyArray<TimedAction> => {
  const rng = new Rng(seed)
  return Array.from({ length: count }, () => ({ at: rng.between(0, 30_000) / 10, action: randomAction(rng) }))
}

/** All nodes must have the same entries up to their commit indexes. */
const assertAgreed = ({ nodes: all }: World) => {
  for (const { state } of all) {
    for (const { state: other } of all) {
      const upTo = Math.min(state.commitIndex, other.commitIndex)
      for (let index = Math.max(state.log.start.index, other.log.start.index) + 1; index <= upTo; index++) {
        const at = index as typeof state.commitIndex
        assert.deepStrictEqual(RaftLog.entryAt(state.log, at), RaftLog.entryAt(other.log, at))
      }
    }
  }
}

describe("A timeline", () => {
  it("a timeline yields byte-identical states regardless of the order in which times are visited", () => {
    for (let seed = 1; seed <= 2; seed++) {
      const rng = new Rng(seed)
      const script = randomScript(seed)
      const times = Array.from({ length: 12 }, () => rng.between(0, 35_000) / 10)
      const shown = new Timeline(seed, script)
      const first = times.map((time) => fingerprint(shown.at(time)))
      assert.deepStrictEqual(times.toReversed().map((time) => fingerprint(shown.at(time))).toReversed(), first)
      times.forEach((time, at) => assert.strictEqual(fingerprint(new Timeline(seed, script).at(time)), first[at]))
    }
  })

  it("a timeline keeps committed entries identical on all nodes under random actions", () => {
    for (let seed = 100; seed < 115; seed++) {
      const timeline = new Timeline(seed, randomScript(seed, 40))
      for (let time = 250; time <= 3500; time += 250) assertAgreed(timeline.at(time))
    }
  })

  it("a timeline keeps the past and discards the future when an action is inserted", () => {
    const before = new Timeline(3, [{ at: 500, action: ["kill", "node1"] }, { at: 900, action: ["start", "node1"] }])
    before.at(1200)
    const after = before.do(700, ["kill", "node2"])
    assert.deepStrictEqual(after.script.map(({ at }) => at), [500, 700])
    assert.strictEqual(fingerprint(after.at(690)), fingerprint(before.at(690)))
    assert.deepStrictEqual(after.at(1200).nodes.map(({ isUp }) => isUp), [false, false, true, true, true])
    assert.strictEqual(fingerprint(new Timeline(3, after.script).at(1200)), fingerprint(after.at(1200)))
  })

  it("a timeline steps forward and backward through the same event times", () => {
    const timeline = new Timeline(5)
    const times = [300]
    for (let step = 0; step < 20; step++) times.push(timeline.after(times.at(-1)!))
    assert.strictEqual(new Set(times).size, times.length)
    for (let step = times.length - 1; step > 1; step--) {
      assert.strictEqual(timeline.before(times[step]!), times[step - 1])
    }
  })

  it("a timeline stops at a state that lasts for only one event, and otherwise at the limit", () => {
    const timeline = new Timeline(5)
    const brief = timeline.after(timeline.after(300))
    const { changes } = timeline.at(brief)
    const isBrief = (world: World) => world.changes === changes
    assert.strictEqual(timeline.until(300, 900, isBrief), brief)
    assert.strictEqual(timeline.until(brief, 900, isBrief), brief)
    assert.strictEqual(timeline.until(300, brief - 0.01, isBrief), brief - 0.01)
    assert.strictEqual(timeline.until(timeline.after(brief), 900, isBrief), 900)
  })

  it("a timeline advances to the limit when all nodes are dead and nothing is scheduled", () => {
    const timeline = new Timeline(5, nodes.map((node) => ({ at: 10, action: ["kill", node] })))
    assert.strictEqual(timeline.until(0, 5000, () => false), 5000)
  })

  it("a timeline ignores unknown or malformed actions", () => {
    const world = advance(begin(1), 500)
    for (
      const action of [["constructor", "node1"], ["kill", "node9"], ["cut", "node1", "node1"], ["kill"], [""]] as const
    ) {
      assert.strictEqual(fingerprint({ ...perform(world, action), changes: world.changes }), fingerprint(world))
    }
  })
})

describe("A permalink", () => {
  it("a permalink round-trips the seed, the time and the actions", () => {
    const scenario = { seed: 7, time: 1234.5, script: new Timeline(7, randomScript(7)).script }
    const text = Permalink.encode(scenario)
    assert.match(text, /^[\w./-]+$/)
    assert.deepStrictEqual(Permalink.decode(text), scenario)
    assert.deepStrictEqual(Permalink.decode("7/0/"), { seed: 7, time: 0, script: [] })
  })

  it("a malformed permalink decodes to null", () => {
    for (const text of ["", "x/1/", "1/x/", "1/1/x-kill", "1/9999999/", "1/1/99999999-kill-node1"]) {
      assert.isNull(Permalink.decode(text), text)
    }
  })
})
