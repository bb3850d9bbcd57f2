/** Tests the outcome of a membership change when the leader that is handling the change steps down or disconnects. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Queue } from "effect"
import { dispatch } from "../../../src/node/Dispatcher.ts"
import { Term } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { followerOf, type RaftState } from "../../../src/raft/RaftState.ts"
import { nothing } from "../../../src/raft/StepResult.ts"
import { leader, node } from "../../raft/support/build.ts"
import { connect, makeReplica } from "../support/replica.ts"

const [n2, n3] = [NodeId.make("n2"), NodeId.make("n3")]

const following = (id: NodeId, term = 1): RaftState => ({ ...node({ log: [1, 1], term }), role: followerOf(id) })

/** A node with a pending request to remove `n3`. */
const makeNode = Effect.gen(function*() {
  const { replica, takePosted } = yield* makeReplica(node())
  const { administration } = replica
  for (const peer of [n2, n3]) connect(replica.peers, peer)
  const outcomes: Array<string> = []
  const submitted = administration.submit("one", { _tag: "Change", change: { _tag: "Remove", nodeId: n3 } })
  yield* Effect.forkChild(Effect.map(submitted, ({ _tag }) => outcomes.push(_tag)), { startImmediately: true })
  dispatch(replica, yield* Queue.takeAll(replica.inbox))
  const advance = (state: RaftState) => administration.advance(nothing(state))[0]
  return { administration, advance, outcomes, recipients: () => takePosted().map(([to]) => to) }
})

describe("A membership change that a follower forwards", () => {
  it.effect("a follower resends a membership change to the next leader after a NotLeader response", () =>
    Effect.gen(function*() {
      const { administration, advance, outcomes, recipients } = yield* makeNode
      advance(following(n2))
      assert.deepStrictEqual(recipients(), [n2])
      administration.receiveResponse("one", { _tag: "NotLeader" })
      // The follower waits for a new leader, because the old leader would only reject the change again.
      advance(following(n2))
      assert.deepStrictEqual(recipients(), [])
      advance(following(n3, 2))
      assert.deepStrictEqual(recipients(), [n3])
      administration.receiveResponse("one", { _tag: "Refused", reason: "in-progress" })
      assert.deepStrictEqual(outcomes, ["Refused"])
    }))

  it.effect("a forwarded membership change ends as Unknown and is not resent when the leader disconnects", () =>
    Effect.gen(function*() {
      const { administration, advance, outcomes, recipients } = yield* makeNode
      advance(following(n2))
      administration.disconnected(n3)
      assert.deepStrictEqual(outcomes, [])
      administration.disconnected(n2)
      assert.deepStrictEqual(outcomes, ["Unknown"])
      advance(following(n3))
      assert.deepStrictEqual(recipients(), [n2])
    }))
})

describe("A membership change that a leader has appended", () => {
  const committed = (state: RaftState): RaftState => ({ ...state, commitIndex: state.log.lastIndex })

  it.effect("an appended membership change ends as Done when it is committed", () =>
    Effect.gen(function*() {
      const { advance, outcomes } = yield* makeNode
      const appended = advance(committed(leader({ log: [1, 1] })))
      assert.deepStrictEqual(outcomes, [])
      advance(committed(appended))
      assert.deepStrictEqual(outcomes, ["Done"])
    }))

  it.effect("an appended membership change ends as Unknown as soon as another node is leader", () =>
    Effect.gen(function*() {
      const { advance, outcomes } = yield* makeNode
      const appended = advance(committed(leader({ log: [1, 1] })))
      advance({ ...appended, term: Term.make(appended.term + 1), role: followerOf(n2) })
      assert.deepStrictEqual(outcomes, ["Unknown"])
    }))
})
