/**
 * Enforces the design of `Role.ts`: only the role fiber steps the Raft core, and each role's fibers end with it. The
 * layer rule `one-inbox` ensures that the inbox is the only way into the core.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"
import { RaftNode } from "../../src/node/RaftNode.ts"
import { TaskObserver } from "../../src/node/TurnRunner.ts"
import { Term } from "../../src/raft/Entry.ts"
import { RaftMessage } from "../../src/raft/RaftMessage.ts"
import { appended, appendEntries } from "../raft/support/build.ts"
import { electionMillis, layer, peers, timings, Wire } from "./ScriptedPeers.ts"

const [two, three] = peers

const heartbeat = (term: number) => appendEntries({ term, prev: [1, 1], commit: 1 })
const vote = (preVote: boolean) => RaftMessage.cases.Vote.make({ term: Term.make(2), preVote, granted: true })

const settled = <A>(effect: Effect.Effect<A>) => Effect.andThen(effect, TestClock.adjust(0))
const role = RaftNode.use((node) => Effect.map(node.status, (status) => status.role))
const inboxLength = RaftNode.use((node) => Effect.map(node.readings, (readings) => readings.inboxLength))

/** Takes the node from follower to leader of term 2, and returns the roles that the node passed through. */
const elect = Effect.gen(function*() {
  const wire = yield* Wire
  for (const peer of peers) yield* settled(wire.connect(peer))
  const roles = [yield* role]
  yield* TestClock.adjust(electionMillis)
  roles.push(yield* role)
  for (const preVote of [true, false]) {
    yield* settled(wire.receive(two, vote(preVote)))
    roles.push(yield* role)
  }
  return roles
})

describe("The inbox", () => {
  it.effect("every heartbeat passes through the inbox, even if it changes nothing on an idle follower", () =>
    Effect.gen(function*() {
      const wire = yield* Wire
      for (const peer of peers) yield* settled(wire.connect(peer))
      for (let count = 0; count < 3; count++) {
        yield* wire.receive(two, heartbeat(1))
        assert.deepStrictEqual([yield* inboxLength, wire.take()], [1, []])
        yield* TestClock.adjust(0)
        assert.deepStrictEqual(wire.take().map(({ message }) => message._tag), ["Appended"])
      }
    }).pipe(Effect.provide(layer(timings))))

  it.effect("a single fiber steps the Raft core for all messages and timers, in every role", () => {
    const fibers = new Set<number | undefined>()
    const roles = new Set<string>()
    const observer = Layer.succeed(TaskObserver, (before) => {
      fibers.add(Fiber.getCurrent()?.id)
      roles.add(before.role._tag)
    })
    return Effect.gen(function*() {
      const wire = yield* Wire
      yield* elect
      for (let count = 0; count < 3; count++) {
        yield* TestClock.adjust(timings.heartbeatMillis)
        for (const peer of peers) yield* settled(wire.receive(peer, appended({ term: 2, match: 2 })))
      }
      for (let count = 0; count < 3; count++) yield* settled(wire.receive(three, heartbeat(3)))
      assert.deepStrictEqual([...roles], ["Follower", "PreCandidate", "Candidate", "Leader"])
      assert.strictEqual(fibers.size, 1)
    }).pipe(Effect.provide(Layer.provide(layer(timings), observer)))
  })
})

describe("The role state machine", () => {
  it.effect("a node goes from follower to pre-candidate, candidate and leader, and back on a higher term", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* elect, ["Follower", "PreCandidate", "Candidate", "Leader"])
      yield* settled((yield* Wire).receive(three, heartbeat(3)))
      assert.strictEqual(yield* role, "Follower")
    }).pipe(Effect.provide(layer(timings))))

  it.effect("a role's timer fibers are interrupted when the node leaves that role", () =>
    Effect.gen(function*() {
      const clock = yield* Clock.Clock
      let sleeping = 0
      const counting: Clock.Clock = {
        ...clock,
        sleep: (duration) =>
          Effect.acquireUseRelease(
            Effect.sync(() => sleeping++),
            () => clock.sleep(duration),
            () => Effect.sync(() => sleeping--)
          )
      }
      const node = Layer.provide(layer(timings), Layer.succeed(Clock.Clock, counting))
      yield* Effect.gen(function*() {
        yield* TestClock.adjust(0)
        const asFollower = sleeping
        yield* elect
        assert.strictEqual(sleeping, asFollower + 1, "the heartbeat and the quorum check replace the election timer")
        yield* settled((yield* Wire).receive(three, heartbeat(3)))
        assert.strictEqual(sleeping, asFollower)
      }).pipe(Effect.provide(node))
    }))
})
