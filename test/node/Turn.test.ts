/**
 * The turn as a plain function: two replicas beside each other, without links, disks or fibers. What it asks for comes
 * in the order that keeps Raft's promises (figure 2).
 */
import { assert, describe, it } from "@effect/vitest"
import type { Intake } from "../../src/node/Intake.ts"
import type { Replica } from "../../src/node/Replica.ts"
import { type Task, turn } from "../../src/node/Turn.ts"
import { Event } from "../../src/raft/Event.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import type { RaftMessage } from "../../src/raft/RaftMessage.ts"
import type { RaftState } from "../../src/raft/RaftState.ts"
import { encode, SimMachine } from "../../src/sim/core/SimMachine.ts"
import { makeReplica } from "../../src/sim/core/SimReplica.ts"
import { draw } from "../../src/sim/Scenario.ts"
import { appended, from, leader, node, play, requestVote, snapshotOf, synced } from "../raft/support/build.ts"

/** It has applied its log up to here. */
const replicaOf = (state: RaftState, appliedTo: number, now = () => 0): Replica => {
  const machine = new SimMachine()
  machine.index = appliedTo
  const place = { scenario: draw(1), now, machine: () => machine, applied: () => {} }
  return makeReplica(place, state, snapshotOf(appliedTo, state.term))
}

const nothing: Pick<Intake, "events" | "isResendDue" | "isTickDue" | "submitted"> = {
  events: [],
  submitted: [],
  isTickDue: false,
  isResendDue: false
}

/** Each task in a word, with the messages that leave with it. */
const wordsOf = (task: Task): string => {
  if (task._tag === "Write") return `write ${task.write?.entries.length} entries`
  return [task._tag, ...messagesOf(task).map(([to, { _tag }]) => `${_tag} to ${to}`)].join(", ")
}

const messagesOf = (task: Task): ReadonlyArray<readonly [NodeId, RaftMessage]> => {
  if (task._tag === "Write") return []
  if (task._tag === "Written") return task.messages.map(({ message, to }) => [to, message])
  return task.actions.flatMap((action) => action._tag === "Send" ? [[action.to, action.message] as const] : [])
}

const take = (replica: Replica, events: ReadonlyArray<Event>) => {
  const tasks = [...turn(replica, replica.state, { ...nothing, events: [...events] })]
  return { words: tasks.map(wordsOf), sent: tasks.flatMap(messagesOf) }
}

/** Goes on before a write has ended wherever it may, and returns for each write whether it might. */
const takeWithoutWaiting = (replica: Replica, event: Event) => {
  const tasks = turn(replica, replica.state, { ...nothing, events: [event] })
  const might: Array<boolean> = []
  let endsLater = false
  for (let next = tasks.next(); next.done !== true; next = tasks.next(endsLater)) {
    endsLater = next.value._tag === "Write" && next.value.mayEndLater
    if (next.value._tag === "Write") might.push(next.value.mayEndLater)
  }
  return might
}

describe("A turn", () => {
  it("lets entries go before the write, and an acknowledgement after it", () => {
    const leading = leader({ log: [1, 1] })
    const { term } = leading
    const { state } = play(leading, synced(leading), from("n2", appended({ term, match: 3 })))
    const [one, two] = [replicaOf(state, 3), replicaOf(node({ self: "n2", log: [1, 1, term] }), 3)]
    const proposed = take(one, [Event.Proposed({ bytes: encode([]), time: 0 })])
    assert.deepStrictEqual(proposed.words.slice(0, 2), [
      "Stepped, AppendEntries to n2",
      "write 1 entries"
    ])
    const [, message] = proposed.sent.find(([to]) => to === "n2")!
    const heard = take(two, [Event.Received({ from: NodeId.make("n1"), message })])
    assert.strictEqual(heard.words.at(-1), "Written, Appended to n1")
    assert.notInclude(heard.words.slice(0, -1).join(), "Appended to")
    assert.strictEqual(two.state.log.lastIndex, one.state.log.lastIndex)
  })

  it("does not wait for the leader's own write, if the caller does not, and counts the leader only after it", () => {
    const leading = leader({ log: [1, 1] })
    const { state } = play(leading, synced(leading), from("n2", appended({ term: leading.term, match: 3 })))
    const replica = replicaOf(state, 3)
    const { lastIndex } = state.log
    const proposed = Event.Proposed({ bytes: encode([]), time: 0 })
    assert.deepStrictEqual(takeWithoutWaiting(replica, proposed), [true])
    take(replica, [from("n2", appended({ term: state.term, match: lastIndex + 1 }))])
    assert.strictEqual(replica.state.commitIndex, lastIndex)
    take(replica, [synced(replica.state)])
    assert.strictEqual(replica.state.commitIndex, lastIndex + 1)
  })

  it("waits for the entry that opens the leader's term, so that nobody who comes later has it before", () => {
    const opening = leader({ log: [1, 1] })
    assert.deepStrictEqual(takeWithoutWaiting(replicaOf(opening, 2), Event.Proposed({ bytes: encode([]), time: 0 })), [
      false
    ])
  })

  it("waits for every write that a message promises", () => {
    const follower = replicaOf(node({ self: "n2", log: [1, 1, 1] }), 3)
    const vote = requestVote({ term: follower.state.term + 1, last: [3, 1] })
    assert.deepStrictEqual(takeWithoutWaiting(follower, from("n1", vote)), [false])
  })
})

describe("An idle leader", () => {
  it("advances its clock with each heartbeat, so no step exceeds the bound", () => {
    const leading = leader({ log: [1, 1] })
    const responses = ["n2", "n3"].map((name) => from(name, appended({ term: leading.term, match: 3 })))
    const { state: idle } = play(leading, synced(leading), ...responses)
    let now = 0
    const replica = replicaOf(idle, 3, () => now)
    const { clockStepMillisMax } = replica.host.config.timings
    for (const part of [0.9, 1.8, 2.7]) {
      now = part * clockStepMillisMax
      take(replica, [Event.HeartbeatDue({ term: idle.term })])
    }
    assert.strictEqual(replica.clock.droppedMicros, 0)
    assert.strictEqual(replica.clock.readAt, now)
  })
})
