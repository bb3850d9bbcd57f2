/**
 * The tutorial's simulation is deterministic in both directions of time, and stays safe under arbitrary user actions.
 */
import { assert, describe, it } from "@effect/vitest"
import { type Deed, perform } from "../../src/learn/Deeds.ts"
import * as Link from "../../src/learn/Link.ts"
import { advance, begin } from "../../src/learn/Run.ts"
import { type Done, Story } from "../../src/learn/Story.ts"
import type { World } from "../../src/learn/World.ts"
import * as RaftLog from "../../src/raft/RaftLog.ts"
import { Rng } from "../../src/sim/Rng.ts"
import { fingerprint } from "./fingerprint.ts"

const nodes = ["node1", "node2", "node3", "node4", "node5", "node6"]
const clients = ["ann", "bob", "cyd"]

const verbs = ["kill", "start", "start", "freeze", "thaw", "thaw", "isolate", "timeout", "snapshot", "remove"]
const words = ["acquire", "acquire", "release", "write", "pause", "resume"]

const anyDeed = (rng: Rng): Deed => {
  const one = rng.next()
  if (one < 0.45) return [rng.pick(verbs), rng.pick(nodes)]
  if (one < 0.8) return [rng.pick(words), rng.pick(clients)]
  if (one < 0.9) return [rng.pick(["cut", "heal", "slow"]), rng.pick(nodes), rng.pick(nodes)]
  return rng.pick<Deed>([["mend"], ["mend"], ["loss", "20"], ["add"], ["lose", "300"]])
}

const anyStory = (seed: number, count = 30): ReadonlyArray<Done> => {
  const rng = new Rng(seed)
  return Array.from({ length: count }, () => ({ at: rng.between(0, 30_000) / 10, deed: anyDeed(rng) }))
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
  it("yields byte-identical states regardless of the order in which times are visited", () => {
    for (let seed = 1; seed <= 2; seed++) {
      const rng = new Rng(seed)
      const done = anyStory(seed)
      const times = Array.from({ length: 12 }, () => rng.between(0, 35_000) / 10)
      const shown = new Story(seed, done)
      const first = times.map((time) => fingerprint(shown.at(time)))
      assert.deepStrictEqual(times.toReversed().map((time) => fingerprint(shown.at(time))).toReversed(), first)
      times.forEach((time, at) => assert.strictEqual(fingerprint(new Story(seed, done).at(time)), first[at]))
    }
  })

  it("keeps committed entries identical on all nodes under random actions", () => {
    for (let seed = 100; seed < 115; seed++) {
      const story = new Story(seed, anyStory(seed, 40))
      for (let time = 250; time <= 3500; time += 250) assertAgreed(story.at(time))
    }
  })

  it("keeps the past and discards the future when an action is inserted", () => {
    const before = new Story(3, [{ at: 500, deed: ["kill", "node1"] }, { at: 900, deed: ["start", "node1"] }])
    before.at(1200)
    const after = before.do(700, ["kill", "node2"])
    assert.deepStrictEqual(after.done.map(({ at }) => at), [500, 700])
    assert.strictEqual(fingerprint(after.at(690)), fingerprint(before.at(690)))
    assert.deepStrictEqual(after.at(1200).nodes.map(({ isUp }) => isUp), [false, false, true, true, true])
    assert.strictEqual(fingerprint(new Story(3, after.done).at(1200)), fingerprint(after.at(1200)))
  })

  it("steps forward and backward through the same event times", () => {
    const story = new Story(5)
    const times = [300]
    for (let step = 0; step < 20; step++) times.push(story.after(times.at(-1)!))
    assert.strictEqual(new Set(times).size, times.length)
    for (let step = times.length - 1; step > 1; step--) assert.strictEqual(story.before(times[step]!), times[step - 1])
  })

  it("ignores unknown or malformed actions", () => {
    const world = advance(begin(1), 500)
    for (
      const deed of [["constructor", "node1"], ["kill", "node9"], ["cut", "node1", "node1"], ["kill"], [""]] as const
    ) {
      assert.strictEqual(fingerprint({ ...perform(world, deed), changes: world.changes }), fingerprint(world))
    }
  })
})

describe("A permalink", () => {
  it("round-trips the seed, the time and the actions", () => {
    const situation = { seed: 7, time: 1234.5, done: new Story(7, anyStory(7)).done }
    const text = Link.encode(situation)
    assert.match(text, /^[\w./-]+$/)
    assert.deepStrictEqual(Link.decode(text), situation)
    assert.deepStrictEqual(Link.decode("7/0/"), { seed: 7, time: 0, done: [] })
  })

  it("decodes to null if it is malformed", () => {
    for (const text of ["", "x/1/", "1/x/", "1/1/x-kill", "1/9999999/", "1/1/99999999-kill-node1"]) {
      assert.isNull(Link.decode(text), text)
    }
  })
})
