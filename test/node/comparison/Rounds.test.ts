/** Tests when a node starts and joins a round of comparison, and what the node concludes from the hashes. */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Clock, Effect, Queue } from "effect"
import { TestClock } from "effect/testing"
import { version } from "../../../src/config/ReleaseVersion.ts"
import { Comparison, type ComparisonDue, type StateHashed } from "../../../src/node/comparison/Comparison.ts"
import { makeFibers } from "../../../src/node/Environment.ts"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { followerOf, type RaftState } from "../../../src/raft/RaftState.ts"
import { leader, node, storeOf } from "../../raft/support/build.ts"
import { stub } from "../../support/Stub.ts"

const index = LogIndex.make(2)
const follower = (voters = 3): RaftState => ({ ...node({ log: [1, 1], voters }), role: followerOf(NodeId.make("n2")) })

/** The node n1, which has applied entry 2. Its state takes 20 ms to hash, and 20 ms more for each of `blocks`. */
const setUp = Effect.fnUntraced(function*(state: RaftState, compareIntervalMillis = 1_000) {
  const [clock, inbox] = [yield* Clock.Clock, yield* Queue.unbounded<ComparisonDue | StateHashed>()]
  const [post, end, metrics] = [vi.fn(), vi.fn(), { comparisons: 0 }]
  const repair = { isDiverged: false, updateMajority: vi.fn() }
  const world = { state, blocks: 0, link: {} }
  const now = () => clock.currentTimeMillisUnsafe()
  const whenApplied = (wanted: number, callback: () => void) => {
    if (wanted <= index) callback()
    return () => {}
  }
  const peerOf = (id: string) =>
    id === "n1" ? {} : { isConnected: true, hello: { version, storeId: storeOf(id) }, ...world.link }
  const comparison = new Comparison({
    applier: { index, whenApplied },
    env: stub({ config: { compareIntervalMillis }, fibers: yield* makeFibers(Effect.die), metrics, now }),
    inbox,
    lockStore: stub({ snapshot: () => ({ next: () => world.blocks-- > 0 ? Uint8Array.of(1) : null, end }) }),
    outbox: { post },
    peers: stub({ get: peerOf }),
    repair,
    state: () => world.state
  })
  const join = (round: string, at = 2, from = "n2") =>
    comparison.receiveRound(NodeId.make(from), { _tag: "CompareAt", round, index: LogIndex.make(at) })
  /** Reports the hash of each node, and returns the divergences. */
  const report = (round: string, hashes: Readonly<Record<string, string>>) =>
    Object.entries(hashes).flatMap(([id, hash]) => {
      const message = { _tag: "StateHash", round, index, hash } as const
      return (id === "n1" ? comparison.hashed(message) : comparison.receiveHash(NodeId.make(id), message)) ?? []
    })
  const eventsIn = (millis: number) => Effect.andThen(TestClock.adjust(millis), Queue.clear(inbox))
  return { comparison, end, eventsIn, join, metrics, post, repair, report, world }
})

const due = { _tag: "ComparisonDue" }

describe("The start of a round", () => {
  it.effect.each([[1_000, [due]], [0, []]] as const)(
    "with an interval of %d ms, each second yields %j",
    ([interval, events]) =>
      Effect.gen(function*() {
        const { comparison, eventsIn } = yield* setUp(leader(), interval)
        yield* Effect.forkChild(comparison.schedule())
        for (const _ of [1, 2]) expect([yield* eventsIn(999), yield* eventsIn(1)]).toEqual([[], events])
      })
  )

  it.effect("the next round is due one interval after a long hash has completed", () =>
    Effect.gen(function*() {
      const { comparison, end, eventsIn, world } = yield* setUp(leader({ log: [1] }))
      world.blocks = 59
      yield* Effect.forkChild(comparison.schedule())
      yield* comparison.start()
      expect(yield* eventsIn(2_199)).toMatchObject([{ _tag: "StateHashed", message: { _tag: "StateHash", index } }])
      expect([yield* eventsIn(1), end.mock.calls.length]).toEqual([[due], 1])
    }))

  it.effect("a round that a follower skips still postpones its own next round", () =>
    Effect.gen(function*() {
      const { comparison, eventsIn, join } = yield* setUp(follower())
      yield* TestClock.adjust(500)
      yield* join("a", 1)
      yield* Effect.forkChild(comparison.schedule())
      expect([yield* eventsIn(999), yield* eventsIn(1)]).toEqual([[], [due]])
    }))

  it.effect("two rounds at the same index have different names, and the second cancels the first", () =>
    Effect.gen(function*() {
      const { comparison, eventsIn, post } = yield* setUp(leader({ log: [1], voters: 2 }))
      for (const _ of [1, 2]) yield* comparison.start()
      expect(post.mock.calls).toEqual(["2/1", "2/2"].map((round) => ["n2", { _tag: "CompareAt", round, index }]))
      expect(yield* eventsIn(100)).toMatchObject([{ message: { round: "2/2" } }])
    }))

  it.effect.each([
    { subject: "a follower", state: follower(), link: {} },
    { subject: "a leader without connections", state: leader({ log: [1] }), link: { isConnected: false } },
    { subject: "a leader with peers of unknown release", state: leader({ log: [1] }), link: { hello: undefined } }
  ])("$subject starts no round", ({ link, state }) =>
    Effect.gen(function*() {
      const { comparison, eventsIn, post, world } = yield* setUp(state)
      world.link = link
      yield* comparison.start()
      expect([post.mock.calls, yield* eventsIn(100)]).toEqual([[], []])
    }))

  it.effect.each([
    { condition: "its leader asks", hashes: 1 },
    { condition: "another node asks", from: "n3", hashes: 0 },
    { condition: "it has not applied the entry", at: 3, hashes: 0 },
    { condition: "it has diverged", isDiverged: true, hashes: 0 },
    { condition: "comparison is disabled", interval: 0, hashes: 0 }
  ])(
    "a follower computes $hashes hashes if $condition",
    ({ at, from, hashes, interval, isDiverged = false }) =>
      Effect.gen(function*() {
        const { eventsIn, join, repair } = yield* setUp(follower(), interval)
        repair.isDiverged = isDiverged
        yield* join("a", at, from)
        assert.lengthOf(yield* eventsIn(100), hashes)
      })
  )
})

describe("The result of a round", () => {
  it.effect.each([
    { hashes: { n1: "x", n2: "x", n3: "y" }, majority: ["n1", "n2"] },
    { hashes: { n1: "x", n3: "y", n2: "y" }, majority: ["n2", "n3"] },
    { hashes: { n3: "y", n2: "y", n1: "x" }, majority: ["n2", "n3"] },
    { hashes: { n3: "x", n2: "x", n1: "x" }, majority: ["n1", "n2", "n3"] }
  ])(
    "the hashes $hashes have one result, with the majority $majority",
    ({ hashes, majority }) =>
      Effect.gen(function*() {
        const { join, metrics, post, repair, report } = yield* setUp(follower())
        yield* join("a")
        expect(report("a", hashes)).toEqual(majority.includes("n1") ? [] : [{ index, majority }])
        expect([metrics.comparisons, post.mock.calls.map(([to]) => to)]).toEqual([1, ["n2", "n3"]])
        expect(repair.updateMajority).toHaveBeenLastCalledWith(majority)
        expect(repair.updateMajority).not.toHaveBeenCalledWith(null)
      })
  )

  it.effect("a diverged node learns the majority of a later round, in which it takes no part", () =>
    Effect.gen(function*() {
      const { join, metrics, repair, report } = yield* setUp(follower(5))
      yield* join("a")
      expect(report("a", { n1: "x", n2: "y", n3: "y", n4: "y" })).toEqual([{ index, majority: ["n2", "n3", "n4"] }])
      repair.isDiverged = true
      yield* join("b")
      expect([report("b", { n2: "z", n4: "z", n5: "z" }), metrics.comparisons]).toEqual([[], 1])
      expect(repair.updateMajority.mock.calls).toEqual([[["n2", "n3", "n4"]], [["n2", "n4", "n5"]]])
    }))

  it.effect("the peers' hashes of an earlier round form no majority in the current round", () =>
    Effect.gen(function*() {
      const { join, metrics, report } = yield* setUp(follower())
      report("a", { n2: "old", n3: "old" })
      yield* join("b")
      expect([report("b", { n1: "new" }), metrics.comparisons]).toEqual([[], 0])
    }))

  it.effect("a node's own hash of another round is neither sent nor compared", () =>
    Effect.gen(function*() {
      const { comparison, join, post, report } = yield* setUp(follower())
      assert.isEmpty(report("a", { n1: "x", n2: "y", n3: "y" }))
      for (const round of ["a", "b"]) yield* join(round)
      expect([report("a", { n1: "x" }), post.mock.calls, comparison.diagnoses]).toEqual([[], [], []])
    }))

  it.effect("a mismatch is reported until the peer agrees or is removed, or until a majority agrees", () =>
    Effect.gen(function*() {
      const { comparison, join, report, world } = yield* setUp(follower(4))
      const assertMismatch = (peers: string) =>
        expect(comparison.diagnoses).toMatchObject([
          { cause: "divergence", message: `n1: its state differs from that of ${peers}, and no majority agrees` }
        ])
      yield* join("a")
      report("a", { n1: "x", n4: "y", n3: "y", n2: "z" })
      assertMismatch("n2, n3, n4")
      yield* join("b")
      report("b", { n1: "x", n4: "y", n3: "y", n2: "x" })
      assertMismatch("n3, n4")
      world.state = follower(3)
      assertMismatch("n3")
      yield* join("c")
      report("c", { n1: "x", n2: "x" })
      assert.isEmpty(comparison.diagnoses)
    }))
})
