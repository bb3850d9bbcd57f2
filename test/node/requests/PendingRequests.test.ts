/**
 * Tests the table of pending requests: when a request times out, with which failure, and when it is retried.
 */
import { assert, describe, it } from "@effect/vitest"
import { plain } from "../../../src/lock/AcquireParams.ts"
import { LockName, RequestId, SessionHash } from "../../../src/lock/Identifiers.ts"
import {
  forwardedDeadline,
  type Operation,
  type Outcome,
  type Pending,
  Requests
} from "../../../src/node/requests/PendingRequests.ts"
import { Term } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"

const peer = NodeId.make("node2")

/** A request received at 0 with a deadline of 1000, and its outcomes. */
const waiting = (request: string, more: Partial<Pending> = {}) => {
  const outcomes: Array<Outcome> = []
  const pending: Pending = {
    request,
    operation: { query: { _tag: "Sessions", limit: 1, cursor: null } },
    origin: null,
    trace: undefined,
    receivedAtMillis: 0,
    deadlineMillis: 1000,
    settle: (outcome) => outcomes.push(outcome),
    sentTo: null,
    sentAtMillis: 0,
    attempts: 0,
    isQueued: false,
    ...more
  }
  return { pending, outcomes }
}

const table = (...all: ReadonlyArray<{ readonly pending: Pending }>) => {
  const requests = new Requests({ countMax: 10_000, bytesMax: 1 })
  for (const { pending } of all) assert.isTrue(requests.add(pending))
  return requests
}

const noLeader: Outcome = { failure: "no-leader" }
const unknown: Outcome = { failure: "outcome-unknown" }

describe("A forwarded request", () => {
  const acquire = (waitMs: number): Operation => ({
    command: {
      _tag: "Acquire",
      request: RequestId.make("a"),
      lock: LockName.make("door"),
      session: SessionHash.make("s"),
      owner: "",
      params: plain,
      waitMs
    }
  })

  it("the deadline of a forwarded request exceeds the request's wait time by over a minute", () => {
    const day = 86_400_000
    assert.isAbove(forwardedDeadline(acquire(24 * day), 5), 5 + 24 * day + 60_000)
    assert.isAbove(forwardedDeadline(acquire(0), 5), 5 + 60_000)
    assert.isAbove(forwardedDeadline({ query: { _tag: "Sessions", limit: 1, cursor: null } }, 5), 5 + 60_000)
  })
})

describe("A pending request", () => {
  it("a pending request expires at its deadline, and not before", () => {
    const one = waiting("a")
    const requests = table(one)
    requests.expire(999, null)
    assert.deepStrictEqual(one.outcomes, [])
    requests.expire(1000, null)
    assert.deepStrictEqual(one.outcomes, [noLeader])
    assert.strictEqual(requests.size, 0)
  })

  it("a pending request expires for lack of a leader only if it was received before the cutoff", () => {
    const early = waiting("a")
    const late = waiting("b", { receivedAtMillis: 11 })
    table(early, late).expire(500, 10)
    assert.deepStrictEqual([early.outcomes, late.outcomes], [[noLeader], []])
  })

  it("an expired request fails with no-leader only if it is neither in flight nor queued for a lock", () => {
    const out = waiting("a", { attempts: 1 })
    const rejected = waiting("b", { attempts: 1 })
    const queued = waiting("c", { attempts: 1 })
    const requests = table(out, rejected, queued)
    requests.rejected("b", "not-leader")
    requests.rejected("c", "not-leader")
    requests.markQueued("c")
    requests.expire(1000, null)
    assert.deepStrictEqual([out.outcomes, rejected.outcomes, queued.outcomes], [[unknown], [noLeader], [unknown]])
  })

  it("a pending request gets only one outcome, however often it is settled", () => {
    const one = waiting("a")
    const requests = table(one)
    requests.settle("a", { _tag: "SessionEnded" })
    requests.settle("a", { _tag: "SessionExpired" })
    requests.expire(1000, 1000)
    assert.deepStrictEqual(one.outcomes, [{ reply: { _tag: "SessionEnded" } }])
  })
})

describe("Large numbers of requests", () => {
  it("a thousand overdue requests expire in several batches", () => {
    const all = Array.from({ length: 1000 }, (_, at) => waiting(`${at}`))
    const requests = table(...all)
    assert.isTrue(requests.expire(1000, null))
    const first = all.filter(({ outcomes }) => outcomes.length > 0).length
    assert.isBelow(first, 500)
    let rounds = 1
    while (requests.expire(1000, null)) rounds += 1
    assert.isAtMost(rounds, 1000 / first)
    assert.deepStrictEqual(all.map(({ outcomes }) => outcomes), all.map(() => [noLeader]))
  })

  it("a new request is rejected when the table of pending requests is full", () => {
    const requests = new Requests({ countMax: 1, bytesMax: 1 })
    assert.isTrue(requests.add(waiting("a").pending))
    assert.isFalse(requests.add(waiting("b").pending))
  })

  it("a request over the table's byte limit is rejected until another request is removed", () => {
    const requests = new Requests({ countMax: 10, bytesMax: 100 })
    const add = (request: string, more?: Partial<Pending>) =>
      requests.add(waiting(request, { operation: acquiring("v".repeat(60)), ...more }).pending)
    const removals: ReadonlyArray<() => unknown> = [
      () => requests.remove("a"),
      () => requests.settle("a", { _tag: "Released" }),
      () => requests.expire(1000, null),
      () => requests.dropForwarded(),
      () => requests.rejected("a", "overloaded")
    ]
    for (const remove of removals) {
      assert.isTrue(add("a", { origin: peer, attempts: 1 }))
      assert.isFalse(add("b"))
      remove()
      // Removing it again must not free its bytes twice.
      remove()
    }
    assert.isTrue(add("b"))
  })
})

const acquiring = (value: string): Pending["operation"] => ({
  command: {
    _tag: "Acquire",
    request: RequestId.make("a"),
    lock: LockName.make("lock"),
    session: SessionHash.make("session"),
    owner: "",
    params: { ...plain, value },
    waitMs: 0
  }
})

describe("A new leader", () => {
  const old = { leader: NodeId.make("node2"), term: Term.make(1) }
  const leader = { leader: NodeId.make("node3"), term: Term.make(2) }
  const sent = { sentTo: old, attempts: 1 }
  const names = (pending: ReadonlyArray<Pending>) => pending.map(({ request }) => request)
  const command: Pending["operation"] = {
    command: { _tag: "RenewSession", request: RequestId.make("a"), session: SessionHash.make("session") }
  }

  it("a new leader is immediately sent reads, and commands that no earlier leader can have executed", () => {
    const requests = table(
      waiting("new", { operation: command }),
      waiting("rejected", { operation: command, sentTo: old }),
      waiting("read", sent),
      waiting("sent", { operation: command, ...sent })
    )
    assert.deepStrictEqual(names(requests.toSend(leader, 0, false)), ["new", "rejected", "read"])
  })

  it("requests are resent when the same node is elected in a new term", () => {
    const requests = table(
      waiting("read", { sentTo: { ...leader, term: Term.make(1) }, attempts: 1 }),
      waiting("rejected", { operation: command, sentTo: { ...leader, term: Term.make(1) } })
    )
    assert.deepStrictEqual(names(requests.toSend(leader, -Infinity, false)), ["read", "rejected"])
  })

  it("in-flight commands are resent once the new leader's term is applied, unless they are queued for a lock", () => {
    const requests = table(
      waiting("sent", { operation: command, ...sent }),
      waiting("queued", { operation: command, ...sent, isQueued: true })
    )
    assert.deepStrictEqual(names(requests.toSend(leader, 0, true)), ["sent"])
  })

  it("a request is resent to the same leader only after a delay, and a forwarded request never is", () => {
    const requests = table(
      waiting("sent", { operation: command, sentTo: leader, sentAtMillis: 10, attempts: 1 }),
      waiting("forwarded", { operation: command, origin: peer })
    )
    assert.deepStrictEqual(names(requests.toSend(leader, 10, true)), [])
    assert.deepStrictEqual(names(requests.toSend(leader, 11, true)), ["sent"])
  })
})
