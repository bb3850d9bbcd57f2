/**
 * Tests the backlog of a follower with a congested connection. Under heavy reads, every turn adds a heartbeat to it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Semaphore } from "effect"
import { makeFibers } from "../../../src/node/Environment.ts"
import * as Replicators from "../../../src/node/peers/Replicators.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { RaftMessage } from "../../../src/raft/RaftMessage.ts"
import type { PeerMessage } from "../../../src/transport/PeerMessage.ts"
import { appendEntries, entriesOf, leader } from "../../raft/support/build.ts"

const follower = NodeId.make("n2")

/** Replicators whose connection accepts nothing until `drain`, which returns the messages that were queued. */
const congested = Effect.gen(function*() {
  const sent: Array<RaftMessage> = []
  const drained = yield* Deferred.make<void>()
  const record = (messages: ReadonlyArray<PeerMessage>) => {
    sent.push(...messages.flatMap((one) => one._tag === "Raft" ? [one.message] : []))
  }
  const links = {
    write: (to: ReadonlyArray<NodeId>) => to,
    send: (_: NodeId, messages: ReadonlyArray<PeerMessage>) =>
      Effect.andThen(Deferred.await(drained), Effect.sync(() => record(messages)))
  }
  const replicators = yield* Replicators.make(yield* makeFibers(Effect.die), links)
  yield* replicators.update(leader())
  // The fiber takes this message and blocks on the connection.
  replicators.replicate(new Map([[follower, [appendEntries({ term: 1, prev: [1, 1] })]]]))
  yield* Effect.yieldNow
  return {
    replicate: (...messages: ReadonlyArray<RaftMessage>) => replicators.replicate(new Map([[follower, messages]])),
    drain: Effect.gen(function*() {
      yield* Deferred.succeed(drained, undefined)
      for (let turn = 0; turn < 20; turn++) yield* Effect.yieldNow
      return sent.slice(1)
    })
  }
})

const heartbeat = (prev: number, round: number) => appendEntries({ term: 1, prev: [prev, 1], round })

const entryAfter = (prev: number) => appendEntries({ term: 1, prev: [prev, 1], entries: entriesOf([1], {}, prev + 1) })

describe("The frames to a follower", () => {
  it.effect("each frame has one message with entries, and waits while the connection is congested", () =>
    Effect.gen(function*() {
      const frames: Array<ReadonlyArray<unknown>> = []
      const record = (messages: ReadonlyArray<PeerMessage>) =>
        frames.push(messages.map((one) => one._tag === "Raft" && one.message))
      const capacity = yield* Semaphore.make(0)
      const replicators = yield* Replicators.make(yield* makeFibers(Effect.die), {
        write: (to, messages) => {
          if (frames.length === 2) return to
          record(messages)
          return []
        },
        send: (_, messages) => Effect.map(capacity.take(1), () => void record(messages))
      })
      yield* replicators.update(leader())
      const expected = [[entryAfter(1), heartbeat(2, 1)], [entryAfter(2)], [entryAfter(3)], [entryAfter(4)]]
      replicators.replicate(new Map([[follower, expected.flat()]]))
      for (const count of [2, 3, 4]) {
        yield* Effect.replicateEffect(Effect.yieldNow, 20)
        assert.deepStrictEqual(frames, expected.slice(0, count))
        yield* capacity.release(1)
      }
    }).pipe(Effect.scoped))
})

describe("A congested follower's backlog", () => {
  it.effect("a congested follower's backlog keeps all entries but only the last of many heartbeats", () =>
    Effect.gen(function*() {
      const { drain, replicate } = yield* congested
      const entry = appendEntries({ term: 1, prev: [1, 1], entries: entriesOf([1], {}, 2) })
      replicate(entry)
      for (let round = 1; round <= 5000; round++) replicate(heartbeat(2, round))
      assert.deepStrictEqual(yield* drain, [entry, heartbeat(2, 5000)])
    }).pipe(Effect.scoped))

  it.effect("a backlog is sent in order, and keeps heartbeats that refer to different log positions", () =>
    Effect.gen(function*() {
      const { drain, replicate } = yield* congested
      const entry = appendEntries({ term: 1, prev: [2, 1], entries: entriesOf([1], {}, 3) })
      replicate(heartbeat(1, 1), heartbeat(2, 2))
      replicate(heartbeat(2, 3), entry, heartbeat(3, 4))
      assert.deepStrictEqual(yield* drain, [heartbeat(1, 1), heartbeat(2, 3), entry, heartbeat(3, 4)])
    }).pipe(Effect.scoped))
})
