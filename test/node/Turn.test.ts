/**
 * Tests one iteration of the node's main loop (a turn) as a plain function, without connections, disks or fibers. A
 * turn must yield its tasks in the order that Raft's safety requires (figure 2 of the paper).
 */
import { assert, describe, it } from "@effect/vitest"
import { RequestId } from "../../src/lock/Identifiers.ts"
import type { TurnInput } from "../../src/node/Dispatcher.ts"
import type { Replica } from "../../src/node/ReplicaAssembly.ts"
import { makePending, type Outcome, type Pending } from "../../src/node/requests/PendingRequests.ts"
import { type Task, turn } from "../../src/node/Turn.ts"
import { LogIndex } from "../../src/raft/Entry.ts"
import { Event } from "../../src/raft/Event.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import type { RaftMessage } from "../../src/raft/RaftMessage.ts"
import type { RaftState } from "../../src/raft/RaftState.ts"
import { makeReplica } from "../../src/sim/core/SimReplica.ts"
import { encode, SimStateMachine } from "../../src/sim/core/SimStateMachine.ts"
import { draw } from "../../src/sim/Scenario.ts"
import { open } from "../lock/support/commands.ts"
import { appended, from, leader, node, play, requestVote, snapshotOf, synced } from "../raft/support/build.ts"

/** A replica that has applied its log up to `appliedTo`. */
const replicaOf = (state: RaftState, appliedTo: number): Replica => {
  const machine = new SimStateMachine()
  machine.index = appliedTo
  const place = { scenario: draw(1), now: () => 0, machine: () => machine, applied: () => {} }
  return makeReplica(place, state, snapshotOf(appliedTo, state.term))
}

const nothing: TurnInput = {
  events: [],
  submitted: [],
  isTickDue: false,
  isRetryDue: false
}

/** Summarizes a task and the messages that it sends. */
const summaryOf = (task: Task): string => {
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
  return { summaries: tasks.map(summaryOf), sent: tasks.flatMap(messagesOf) }
}

/** Runs a turn and defers every disk sync that may be deferred. Returns, for each write, whether it was deferred. */
const takeWithoutWaiting = (replica: Replica, event: Event) => {
  const tasks = turn(replica, replica.state, { ...nothing, events: [event] })
  const allowed: Array<boolean> = []
  let syncsLater = false
  for (let next = tasks.next(); next.done !== true; next = tasks.next(syncsLater)) {
    syncsLater = next.value._tag === "Write" && next.value.maySyncLater
    if (next.value._tag === "Write") allowed.push(next.value.maySyncLater)
  }
  return allowed
}

describe("An iteration of the main loop", () => {
  it("a leader sends entries before writing them, and a follower acknowledges only after writing them", () => {
    const leading = leader({ log: [1, 1] })
    const { term } = leading
    const { state } = play(leading, synced(leading), from("n2", appended({ term, match: 3 })))
    const [one, two] = [replicaOf(state, 3), replicaOf(node({ self: "n2", log: [1, 1, term] }), 3)]
    const proposed = take(one, [Event.Proposed({ bytes: encode([]), time: 0 })])
    assert.deepStrictEqual(proposed.summaries.slice(0, 2), [
      "Stepped, AppendEntries to n2",
      "write 1 entries"
    ])
    const [, message] = proposed.sent.find(([to]) => to === "n2")!
    const received = take(two, [Event.Received({ from: NodeId.make("n1"), message })])
    assert.strictEqual(received.summaries.at(-1), "Written, Appended to n1")
    assert.notInclude(received.summaries.slice(0, -1).join(), "Appended to")
    assert.strictEqual(two.state.log.lastIndex, one.state.log.lastIndex)
  })

  it("a leader may defer its disk sync, but counts toward the quorum only after the sync", () => {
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

  it("a leader never defers the disk sync of the first entry of its term", () => {
    const opening = leader({ log: [1, 1] })
    assert.deepStrictEqual(takeWithoutWaiting(replicaOf(opening, 2), Event.Proposed({ bytes: encode([]), time: 0 })), [
      false
    ])
  })

  it("a follower never defers the disk sync of a vote that it is about to send", () => {
    const follower = replicaOf(node({ self: "n2", log: [1, 1, 1] }), 3)
    const vote = requestVote({ term: follower.state.term + 1, last: [3, 1] })
    assert.deepStrictEqual(takeWithoutWaiting(follower, from("n1", vote)), [false])
  })
})

describe("A leader that steps down", () => {
  it("a leader that steps down discards pending reads, forwarded requests and deduplication state silently", () => {
    const leading = leader({ log: [1, 1] })
    const { state } = play(leading, synced(leading), from("n2", appended({ term: leading.term, match: 3 })))
    const replica = replicaOf(state, 3)
    const { reads, requests, router } = replica
    const settled: Array<Outcome> = []
    const add = (request: string, origin: NodeId | null): Pending => {
      const operation = { command: { ...open("ann", 1_000), request: RequestId.make(request) } }
      const fields = { request, operation, origin, trace: undefined, deadlineMillis: 1 }
      const pending = makePending({ ...fields, settle: (outcome) => settled.push(outcome) }, 0)
      assert.isTrue(requests.add(pending))
      return pending
    }
    const forward = () => router.route(state, [add("n2/boot/1", NodeId.make("n2"))])
    add("local", null)
    assert.lengthOf(forward(), 1)
    reads.begin(state, ["a"])
    reads.deferUntil(LogIndex.make(9), ["b"])

    take(replica, [from("n2", appended({ term: state.term + 1, match: 0 }))])
    reads.confirm([{ _tag: "ConfirmRead", read: 1, index: LogIndex.make(3) }])
    assert.isFalse(reads.hasConfirmed)
    assert.deepStrictEqual([requests.get("local")?.request, requests.get("n2/boot/1")], ["local", undefined])
    assert.lengthOf(forward(), 1, "the same request is not a duplicate in a later leadership")
    assert.deepStrictEqual(settled, [])
  })
})
