/** Tests the steps of a repair, and from which node a diverged node accepts a snapshot. */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Clock, Effect, Queue } from "effect"
import { TestClock } from "effect/testing"
import { Repair } from "../../../src/node/comparison/Repair.ts"
import { makeFibers } from "../../../src/node/Environment.ts"
import { LogIndex } from "../../../src/raft/Entry.ts"
import type { Event } from "../../../src/raft/Event.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { followerOf } from "../../../src/raft/RaftState.ts"
import type { Divergence } from "../../../src/storage/SnapshotStore.ts"
import { node, snapshotOf } from "../../raft/support/build.ts"
import { stub } from "../../support/Stub.ts"
import { makeLogs } from "../../transport/Logs.ts"

const [n2, n3] = [NodeId.make("n2"), NodeId.make("n3")]
const divergence: Divergence = { index: LogIndex.make(4), majority: [n2, n3] }

const defaults = {
  leaderId: n2 as NodeId | null,
  recovered: null as Divergence | null,
  /** The index of the snapshot in the Raft state, and that of the stored snapshot. */
  snapshot: 0,
  stored: 0,
  linkToN2: {},
  /** The disk operations that fail once. */
  failing: [] as ReadonlyArray<string>
}

/** The node n1, which has applied entry 5. */
const setUp = Effect.fnUntraced(function*(options: Partial<typeof defaults> = {}) {
  const { failing, leaderId, linkToN2, recovered, snapshot, stored } = { ...defaults, ...options }
  const [clock, inbox, logs] = [yield* Clock.Clock, yield* Queue.unbounded<Event>(), makeLogs()]
  const [steps, failures, metrics] = [[] as Array<string>, new Set(failing), { divergences: 0, repairs: 0 }]
  const step = (name: string) =>
    Effect.suspend(() => {
      steps.push(name)
      return failures.delete(name) ? Effect.fail({ message: "disk full" }) : Effect.void
    })
  const snapshotFetcher = {
    isBusy: false,
    fetchForRepair: vi.fn((_from: NodeId, _offer: object, installed: () => void) => Effect.sync(installed))
  }
  const send = (to: string, [sent]: [{ _tag: string; index: number }]) => step(`${sent._tag} ${sent.index} to ${to}`)
  const repair = new Repair({
    applier: { index: LogIndex.make(5) },
    env: stub({ fibers: yield* makeFibers(Effect.die), metrics, now: () => clock.currentTimeMillisUnsafe() }),
    freshness: { setDiverged: (isDiverged) => void steps.push(isDiverged ? "suspend" : "serve") },
    inbox,
    lockStore: stub({ snapshot: () => ({ end: () => steps.push("close reader") }) }),
    outbox: stub({ links: { offer: send } }),
    peers: stub({ get: (id: string) => ({ isConnected: true, ...id === n2 && linkToN2 }) }),
    snapshotFetcher,
    snapshotStore: stub({
      divergence: { recovered, mark: () => step("mark"), keepCopy: () => step("copy"), clear: step("clear") },
      latest: () => stored === 0 ? null : { snapshot: snapshotOf(stored, 1) }
    }),
    state: () => ({ ...node({ log: [1, 1, 1, 1, 1], snapshot }), role: followerOf(leaderId) })
  })
  const offer = (from: string, at = 5) =>
    repair.receiveOffer(NodeId.make(from), { _tag: "RepairOffer", snapshot: snapshotOf(at, 1), bytes: 7, checksum: "" })
  const stepsIn = (millis: number) => Effect.map(TestClock.adjust(millis), () => steps.splice(0))
  const begin = Effect.andThen(logs.keep(Effect.suspend(() => repair.begin(divergence))), stepsIn(0))
  return { begin, inbox, logs, metrics, offer, repair, snapshotFetcher, stepsIn }
})

describe("The steps of a repair", () => {
  it.effect("a node serves nothing from its divergence until its marker is removed, and reports that for an hour", () =>
    Effect.gen(function*() {
      const { begin, inbox, logs, metrics, offer, repair, stepsIn } = yield* setUp()
      const assertReports = (outcome: string) =>
        expect(repair.diagnoses).toMatchObject([
          { cause: "divergence", message: `n1: its state differed from that of the majority, and ${outcome}` }
        ])
      yield* repair.resume()
      expect([yield* stepsIn(1_000), repair.diagnoses]).toEqual([[], []])
      expect(yield* begin).toEqual(["suspend", "mark", "copy", "close reader", "RepairWanted 5 to n2"])
      yield* repair.untilDiverged
      assertReports("is being repaired")
      yield* offer("n3")
      expect(yield* stepsIn(3_599_999)).toEqual(["clear", "serve"])
      assertReports("was repaired 59 minutes ago")
      expect([yield* stepsIn(1), repair.diagnoses]).toEqual([[], []])
      expect([yield* Queue.clear(inbox), metrics]).toEqual([[{ _tag: "Repaired" }], { divergences: 1, repairs: 1 }])
      expect(logs.lines).toMatchObject([
        { message: expect.stringContaining("serving no clients"), annotations: { index: 4, majority: "n2,n3" } },
        { message: "repaired this node's state with a snapshot from n3" }
      ])
    }))

  it.effect("a failed update of the marker is retried, and a failed copy is only logged", () =>
    Effect.gen(function*() {
      const { begin, logs, offer, stepsIn } = yield* setUp({ failing: ["mark", "copy", "clear"] })
      expect(yield* begin).toEqual(["suspend", "mark"])
      expect(yield* stepsIn(2_000)).toEqual(["mark", "copy", "close reader", "RepairWanted 5 to n2"])
      yield* offer("n2")
      expect([yield* stepsIn(1_999), yield* stepsIn(1)]).toEqual([["clear"], ["clear", "serve"]])
      expect(logs.lines.slice(1, 3)).toMatchObject([
        { message: expect.stringContaining("failed to update the marker"), annotations: { reason: "disk full" } },
        { message: expect.stringContaining("failed to keep a copy"), annotations: { reason: "disk full" } }
      ])
    }))

  it.effect("a second divergence repeats all steps, and accepts a snapshot only from the new majority", () =>
    Effect.gen(function*() {
      const { begin, logs, offer, repair, stepsIn } = yield* setUp()
      yield* Effect.all([begin, offer("n2"), stepsIn(0)])
      yield* logs.keep(repair.begin({ ...divergence, majority: [n3] }))
      expect(yield* stepsIn(0)).toEqual(["suspend", "mark", "copy", "close reader", "RepairWanted 5 to n3"])
      yield* offer("n2")
      expect(yield* stepsIn(0)).toEqual([])
      yield* offer("n3")
      expect(yield* stepsIn(0)).toEqual(["clear", "serve"])
    }))

  it.effect("a restart resumes the repair without a new marker or copy", () =>
    Effect.gen(function*() {
      const { logs, repair, stepsIn } = yield* setUp({ recovered: divergence })
      yield* logs.keep(repair.resume())
      expect(yield* stepsIn(0)).toEqual(["suspend", "RepairWanted 5 to n2"])
    }))
})

describe("The source of a repair", () => {
  it.effect.each([
    { options: {}, requests: ["5 to n2", "5 to n3", "5 to n2"] },
    { options: { leaderId: null }, requests: ["5 to n2", "1 to n3", "1 to n2"] },
    { options: { linkToN2: { isConnected: false } }, requests: ["5 to n3", "5 to n3", "5 to n3"] }
  ])("with $options, a node sends the requests $requests", ({ options, requests }) =>
    Effect.gen(function*() {
      const { begin, stepsIn } = yield* setUp(options)
      expect([(yield* begin).at(-1), ...yield* stepsIn(4_000)]).toEqual(requests.map((text) => `RepairWanted ${text}`))
    }))

  it.effect("a node sends no request during a transfer or without a source, and uses the latest majority", () =>
    Effect.gen(function*() {
      const { begin, repair, snapshotFetcher, stepsIn } = yield* setUp()
      yield* begin
      snapshotFetcher.isBusy = true
      assert.isEmpty(yield* stepsIn(2_000))
      snapshotFetcher.isBusy = false
      repair.updateMajority([])
      assert.isEmpty(yield* stepsIn(2_000))
      repair.updateMajority([NodeId.make("n4")])
      expect(yield* stepsIn(2_000)).toEqual(["RepairWanted 5 to n4"])
    }))

  it.effect.each([{ snapshot: 3, stored: 2 }, { snapshot: 2, stored: 3 }])(
    "with %j, a node accepts one offer during the repair, from the majority, and of index 3 or later",
    (options) =>
      Effect.gen(function*() {
        const { begin, offer, snapshotFetcher } = yield* setUp(options)
        yield* Effect.all([offer("n2"), begin, offer("n4"), offer("n2", 2), offer("n3", 3), offer("n2")])
        expect(snapshotFetcher.fetchForRepair.mock.calls)
          .toEqual([["n3", { snapshot: snapshotOf(3, 1), bytes: 7, checksum: "" }, expect.any(Function)]])
      })
  )
})
