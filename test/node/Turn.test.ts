/**
 * Tests one iteration of the node's main loop (a turn) as a plain function, without connections, disks or fibers. A
 * turn must not send a message before the state that it depends on is durable (figure 2 of the paper).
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
import { commandsOf, encode, SimStateMachine } from "../../src/sim/core/SimStateMachine.ts"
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

const messagesOf = (task: Task): ReadonlyArray<readonly [NodeId, RaftMessage]> => {
  if (task._tag === "Queued") return task.messages.map(({ message, to }) => [to, message])
  return task.actions.flatMap((action) => action._tag === "Send" ? [[action.to, action.message] as const] : [])
}

/** Runs a turn, and returns the messages that it sends. */
const take = (replica: Replica, events: ReadonlyArray<Event>) =>
  [...turn(replica, replica.state, { ...nothing, events: [...events] })].flatMap(messagesOf)

/** Completes the next write. */
const sync = ({ writes }: Replica) => {
  writes.start()
  return writes.finish()
}

describe("An iteration of the main loop", () => {
  it("a leader sends entries before writing them, and a follower acknowledges only after writing them", () => {
    const leading = leader({ log: [1, 1] })
    const { term } = leading
    const { state } = play(leading, synced(leading), from("n2", appended({ term, match: 3 })))
    const [one, two] = [replicaOf(state, 3), replicaOf(node({ self: "n2", log: [1, 1, term] }), 3)]
    const [, message] = take(one, [Event.Proposed({ bytes: encode([]), time: 0 })]).find(([to]) => to === "n2")!
    assert.deepStrictEqual(take(two, [Event.Received({ from: NodeId.make("n1"), message })]), [])
    assert.deepStrictEqual(sync(two).messages.map(({ message }) => message), [appended({ term, match: 4 })])
  })

  it("a leader counts toward the quorum only after its sync", () => {
    const leading = leader({ log: [1, 1] })
    const { state } = play(leading, synced(leading), from("n2", appended({ term: leading.term, match: 3 })))
    const replica = replicaOf(state, 3)
    take(replica, [Event.Proposed({ bytes: encode([]), time: 0 })])
    take(replica, [from("n2", appended({ term: state.term, match: 4 }))])
    assert.strictEqual(replica.state.commitIndex, 3)
    take(replica, [sync(replica).persisted!])
    assert.strictEqual(replica.state.commitIndex, 4)
  })

  it("a follower sends its vote only after the sync", () => {
    const follower = replicaOf(node({ self: "n2", log: [1, 1, 1] }), 3)
    assert.deepStrictEqual(
      take(follower, [from("n1", requestVote({ term: follower.state.term + 1, last: [3, 1] }))]),
      []
    )
    assert.deepStrictEqual(sync(follower).messages.map(({ message }) => message._tag), ["Vote"])
  })
})

describe("A request that arrives in the same turn as a retry", () => {
  it("a leader proposes a request once, even if the request is both new and due for a retry", () => {
    const leading = leader({ log: [1, 1] })
    const replica = replicaOf(play(leading, synced(leading), from("n2", appended({ term: 2, match: 3 }))).state, 3)
    const operation = { command: { ...open("ann", 1_000), request: RequestId.make("one") } }
    const fields = { request: "one", operation, origin: null, trace: undefined, deadlineMillis: 1, settle: () => {} }
    const pending = makePending(fields, 0)
    replica.requests.add(pending)
    Array.from(turn(replica, replica.state, { ...nothing, submitted: [pending], isRetryDue: true }))
    assert.lengthOf(replica.writes.start().entries.flatMap(commandsOf), 1)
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
