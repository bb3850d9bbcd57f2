/**
 * Tests that every node reports the same events with the same ids, also after a restart.
 */
import { assert, describe } from "@effect/vitest"
import { TestClock } from "effect/testing"
import type { Position, PositionedEvent } from "../../../src/node/EventLog.ts"
import type { RaftNode } from "../../../src/node/RaftNode.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { clusterTest, during, makeCluster, wanted } from "./Cluster.ts"

const start: Position = { index: 0, n: 0 }

const eventsOf = ({ events }: RaftNode["Service"]) => events.read(start, 1000).events

/** Formats an event without the term's leader, which only the nodes that took part in that term know. */
const line = ({ payload, position }: PositionedEvent) =>
  `${position.index}.${position.n} ` +
  (payload.kind === "leader" ? `term ${payload.term}` : `${payload.kind} ${payload.lock} ${payload.token}`)

describe("A cluster's events", () => {
  clusterTest("lock events are the same on every node, both live and after a restart", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const { locks } = cluster.at(leader)
    const { session, token } = yield* during(locks.acquire("door", wanted))
    yield* during(locks.acquire("gate", { ...wanted, ttlMs: 1000 }))
    yield* during(SessionApi.release(locks, "door", { session, token }))
    yield* TestClock.adjust(2000)
    const [first, ...others] = cluster.ids.map((id) => eventsOf(cluster.at(id).node))
    assert.deepStrictEqual(first!.map(line).map((text) => text.replace(/^\d+\./, ".")), [
      ".1 term 1",
      ".1 granted door 1",
      ".1 granted gate 2",
      ".1 released door 1",
      ".1 expired gate 2"
    ])
    for (const other of others) assert.deepStrictEqual(other, first)
    assert.deepInclude(first![0]!.payload, { leaderId: leader })
    const [again] = cluster.others(leader)
    yield* cluster.crash(again!)
    yield* cluster.start(again!)
    yield* TestClock.adjust(1000)
    assert.deepStrictEqual(eventsOf(cluster.at(again!).node).map(line), first!.map(line))
  })

  clusterTest("event IDs are the same on a node that a snapshot has moved to a later term", function*() {
    const small = { snapshots: { entries: 20, bytesMin: 1024 * 1024, retainedEntries: 5 } }
    const cluster = yield* makeCluster(3, undefined, small)
    const first = yield* cluster.elect
    const [late, next] = cluster.others(first)
    yield* cluster.crash(late!)
    yield* during(cluster.at(first).node.administer({ _tag: "Transfer", to: next! }))
    const { locks, node } = cluster.at(next!)
    const acquire = (name: string) => during(locks.acquire(name, { ...wanted, ttlMs: 60_000 }))
    for (let count = 0; count < 40; count++) yield* acquire(`door ${count}`)
    yield* cluster.start(late!)
    yield* TestClock.adjust(3000)
    yield* acquire("gate")
    yield* TestClock.adjust(1000)
    const { events, missing } = cluster.at(late!).node.events.read(start, 1000)
    assert.strictEqual(missing, "snapshot")
    assert.include(events.map(line).at(-1), "granted gate 41")
    const since = events[0]!.position.index
    assert.deepStrictEqual(events, eventsOf(node).filter(({ position }) => position.index >= since))
  })

  clusterTest("the event log reports a new leader, and a gap where a snapshot replaced older events", function*() {
    const small = { snapshots: { entries: 20, bytesMin: 1024 * 1024, retainedEntries: 5 } }
    const cluster = yield* makeCluster(3, undefined, small)
    const old = yield* cluster.elect
    const [late] = cluster.others(old)
    yield* cluster.crash(late!)
    for (let count = 0; count < 40; count++) {
      yield* during(cluster.at(old).locks.acquire(`door ${count}`, { ...wanted, ttlMs: 60_000 }))
    }
    yield* cluster.start(late!)
    yield* TestClock.adjust(3000)
    const { events } = cluster.at(late!).node
    // The position of a node with no events, from which nothing counts as missing.
    assert.strictEqual(events.read({ index: 1, n: 0 }, 1).missing, "snapshot")
    const before = events.end
    yield* cluster.crash(old)
    const leaderId = yield* cluster.elect
    yield* TestClock.adjust(500)
    const [{ payload } = assert.fail("there is no event")] = events.read(before, 1).events
    assert.deepInclude(payload, { kind: "leader", leaderId })
  })
})
