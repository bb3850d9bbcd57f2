/** Tests when a session opens, renews and ends, to the millisecond, and which errors its requests retry. */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import {
  Forbidden,
  InvalidRequest,
  NoLeader,
  OutcomeUnknown,
  SessionExpired,
  Unauthenticated
} from "../../src/api/Problems.ts"
import type { Call } from "../../src/client/engine/PendingCall.ts"
import { holding, opened, ScriptedSession } from "./ScriptedSession.ts"

const problems = {
  forbidden: new Forbidden({ detail: "" }),
  unauthenticated: new Unauthenticated({ detail: "" }),
  invalid: new InvalidRequest({ field: "ttlMs", detail: "" }),
  proxy: new InvalidRequest({ field: "request", detail: "" }),
  expired: new SessionExpired({})
}

const policyOf = ({ kind, isBlocking, retryOn }: Call) => ({
  kind,
  isBlocking,
  retries: Object.entries(problems).flatMap(([name, problem]) => retryOn?.(problem) ? name : [])
})

const ignore = () => {}

describe("Opening a session", () => {
  it("a session is neither ready nor renewed nor lost before it is open", () => {
    const client = new ScriptedSession()
    client.run(60_000)
    client.session.renewNow()
    assert.include(client.session, { isReady: false, isOver: false, isClosed: false, drainMillis: 0 })
    expect(client.lastOperation).toEqual({ _tag: "OpenSession", id: 0, ttlMs: 9_000, label: "worker", notices: true })
    assert.include(client.lastCall, { kind: "open", isBlocking: false })
  })

  it("a failed attempt is reported until the session is open, but never as an unknown outcome", () => {
    const client = new ScriptedSession()
    const { lastCall: call, session } = client
    assert.include(session, { openProblem: null, isRetryingOpen: false })
    call.problem = new OutcomeUnknown({})
    assert.include(session, { openProblem: null, isRetryingOpen: true })
    call.problem = new NoLeader({})
    assert.include(session, { openProblem: call.problem, isRetryingOpen: true })
    client.respond("SessionOpened", { session: "id" })
    assert.include(session, { openProblem: null, isRetryingOpen: false, isReady: true })
  })

  it.each([[8_099, ["RenewSession"]], [8_100, ["EndSession", "OpenSession"]]])(
    "a response after %d ms is followed by %j",
    (millis, pending) => {
      const client = new ScriptedSession()
      client.run(millis)
      client.respond("SessionOpened", { session: "id" })
      expect(client.pending).toEqual(pending)
    }
  )

  it("a response of another operation is a defect", () => {
    assert.throws(() => new ScriptedSession().respond("Pong"), "OpenSession returned Pong")
  })

  it.each(["SessionOpened", "Failed"] as const)("a close waits for a request in flight that ends as %s", (result) => {
    const [client, closed] = [new ScriptedSession(), vi.fn()]
    client.session.close(client.cleanup)
    assert.isTrue(client.cleanup.wait(closed))
    client.respond(result, { session: "id" })
    if (result === "SessionOpened") client.respond("SessionEnded")
    expect([closed.mock.calls.length, client.pending]).toEqual([1, []])
  })

  it("a close does not wait for a request that was never sent", () => {
    const client = new ScriptedSession()
    client.lastCall.sentAt = -1
    client.session.close(client.cleanup)
    assert.isFalse(client.cleanup.wait(ignore))
  })

  it("owner IDs have a random prefix of five digits, and a counter", () => {
    const { session } = opened()
    expect([session.owners.next(0), session.owners.next(0)]).toEqual(["i0000-1", "i0000-2"])
  })
})

describe("Renewal", () => {
  it("a session sends one renewal at a third of its TTL, and notifies the holder at 90% without a response", () => {
    const { client, lock } = holding({ ttlMillis: 9_300 })
    client.run(3_099)
    expect(client.pending).toEqual([])
    client.run(1)
    expect(policyOf(client.lastCall))
      .toEqual({ kind: "renewal", isBlocking: false, retries: ["forbidden", "invalid", "proxy"] })
    expect([...client.timers]).toMatchObject([{ leftMillis: 250 }])
    client.run(5_269)
    expect([lock.isKnownLost, client.pending]).toEqual([false, ["RenewSession"]])
    client.run(1)
    expect([lock.isKnownLost, client.timers.size]).toEqual([true, 0])
  })

  it.each([["renewNow", 1], ["renewEarly", 0]] as const)(
    "%s sends a renewal, resends a pending renewal %d times, and sends nothing after the lease",
    (method, resends) => {
      const { client, session } = holding()
      session[method]()
      session[method]()
      expect([client.pending, client.calls.resent.length]).toEqual([["RenewSession"], resends])
      client.run(8_100)
      session[method]()
      expect(client.pending).toEqual([])
    }
  )

  it("a rejected renewal ends the session, and a timeout does not", () => {
    const { client, lock, session } = holding()
    session.renewNow()
    client.respond("TimedOut")
    assert.include(session, { isOver: false, lostAt: 8_100, isLingering: false })
    session.renewNow()
    client.respond("Failed", { problem: problems.unauthenticated })
    expect([lock.loss?.reason, client.overReports]).toEqual(["session-ended", [false]])
  })

  it("stalled work starts no renewal until it reports progress", () => {
    const { client, lock, session } = holding({ progressMillis: 3_000 })
    client.run(3_000)
    session.renewEarly()
    lock.beat()
    expect([client.pending, client.calls.resent]).toEqual([[], []])
    client.run(250)
    expect(client.pending).toEqual(["RenewSession"])
  })

  it("a pending renewal is suspended while the work is stalled, and is resent on progress", () => {
    const { client, lock, session } = holding({ progressMillis: 1_000 })
    session.renewNow()
    lock.beat()
    client.run(999)
    assert.isTrue(client.lastCall.canSend?.())
    client.run(1)
    assert.isFalse(client.lastCall.canSend?.())
    lock.beat()
    expect(client.calls.resent).toEqual([client.lastCall])
  })
})

describe("An unused session", () => {
  it.each([
    { kind: "shared", options: {}, pending: [] },
    { kind: "dedicated", options: { progressMillis: 9_000 }, pending: ["EndSession"] },
    { kind: "surplus", options: { hasSurplus: () => true }, pending: ["EndSession"] }
  ])("a $kind session sends $pending once its last release has completed", ({ kind, options, pending }) => {
    const { client, lock, session } = holding(options)
    client.run(500)
    lock.release(ignore)
    client.run(500)
    assert.include(session, { isOver: false, acceptsAcquires: kind !== "dedicated" })
    client.respond("Released")
    client.run(250)
    assert.strictEqual(session.isOver, kind === "dedicated")
    client.run(250)
    expect([client.pending, session.acceptsAcquires]).toEqual([pending, kind === "shared"])
  })

  it("a session with a rejected withdrawal accepts no acquire, and ends after its other requests", () => {
    const { client, seq, session } = opened()
    session.rejectedWithdrawals.add(session.seqs.next())
    client.run(250)
    assert.include(session, { isOver: false, acceptsAcquires: false })
    session.seqs.done(seq)
    client.run(250)
    expect(client.pending).toEqual(["EndSession"])
  })
})

describe("The end of a session", () => {
  it("an expired session releases each lock when its holder stops, and ends with the last lock", () => {
    const { client, lock, session } = holding()
    const other = client.grant()
    assert.strictEqual(session.cleanupDeadline, Infinity)
    lock.onLost(() => lock.release(ignore))
    client.run(8_100)
    expect([client.pending, client.lastCall.deadline]).toEqual([["Release"], 3_617_100])
    assert.include(client.lastCall, { isBlocking: false, isCleanup: true })
    client.respond("Released")
    other.release(ignore)
    expect([client.pending, client.overReports, session.seqs.size]).toEqual([["EndSession"], [true, false], 0])
  })

  it.each([[0, ["EndSession"]], [1, ["Release"]]])(
    "at the expiry with %d other locks, the caller of a release stops waiting, and %j remains",
    (others, pending) => {
      const [{ client, lock }, done] = [holding(), vi.fn()]
      if (others > 0) client.grant()
      lock.release(done)
      client.run(8_100)
      expect([client.pending, done.mock.calls.length]).toEqual([pending, 1])
    }
  )

  it("a session that the cluster has ended sends nothing more, even on a close", () => {
    const { client, lock, session } = holding()
    session.expired()
    session.close(client.cleanup)
    lock.release(ignore)
    expect([lock.loss?.reason, client.pending, session.isClosed]).toEqual(["session-ended", [], false])
  })

  it("a close without running work sends only EndSession, and waits for the response", () => {
    const { client, lock, session } = holding()
    session.close(client.cleanup)
    expect([lock.loss?.reason, client.pending, client.cleanup.wait(ignore)]).toEqual(["closed", ["EndSession"], true])
    client.respond("SessionEnded")
    expect([session.isClosed, client.cleanup.wait(ignore)]).toEqual([true, false])
  })

  it("a close ends an expired session whose lock has no running work", () => {
    const { client, lock, session } = holding()
    client.run(8_100)
    lock.beginWork()
    session.close(client.cleanup)
    expect([client.pending, client.overReports]).toEqual([["EndSession"], [true, false]])
  })

  it.each([[2_000, 9_000], [8_100, 900]])(
    "a close after %d ms without a renewal waits %d ms for work",
    (at, millis) => {
      const { client, lock, session } = holding()
      lock.beginWork()
      client.run(at)
      session.close(client.cleanup)
      assert.strictEqual(session.drainMillis, millis)
    }
  )

  it("a close releases only the grants under which no work is running", () => {
    const { client, lock, session } = holding()
    lock.beginWork()
    client.grant({ token: lock.token })
    const { token } = client.grant()
    session.close(client.cleanup)
    session.releaseIfUnused(lock.grant, null)
    expect([client.pending, client.lastOperation["token"]]).toEqual([["Release"], token])
  })

  it("a closed session is renewed while work runs under it, and ends with that work", () => {
    const { client, lock, session } = holding()
    lock.beginWork()
    session.close(client.cleanup)
    client.run(3_000)
    expect([lock.loss?.reason, client.pending]).toEqual(["closed", ["RenewSession"]])
    client.respond("SessionRenewed")
    lock.release(ignore)
    expect(client.pending).toEqual(["Release", "EndSession"])
  })
})

describe("A minimum hold", () => {
  const minimumHold = { atLeastMillis: 20_000 }

  it("a session is ready only after the cluster has validated the hold, in a request that is already done", () => {
    const { client, session } = opened(minimumHold)
    assert.include(session, { isReady: false, seqDone: 1, isDedicated: true })
    assert.include(client.lastOperation, { ttlMs: 20_000, seq: 1 })
    expect(policyOf(client.lastCall)).toEqual({ isBlocking: false, retries: ["forbidden"] })
    client.respond("SessionRenewed", { ttlMs: 9_000 })
    assert.isTrue(session.isReady)
  })

  it.each([["Failed", 0], ["SessionRenewed", 8_100]] as const)(
    "a validation that ends as %s after %d ms ends the session",
    (result, millis) => {
      const { client, session } = opened(minimumHold)
      client.suspend(millis)
      client.respond(result, { problem: problems.invalid, ttlMs: 9_000 })
      expect([session.isOver, session.isReady, client.pending]).toEqual([true, false, ["EndSession"]])
    }
  )

  it("a hold replaces the pending renewal, and is retried once with the session's TTL if it is too short", () => {
    const [{ client, session }, done] = [holding(minimumHold), vi.fn()]
    session.renewNow()
    session.keepUntil(10, done)
    expect(policyOf(client.lastCall).retries).toEqual(["forbidden", "proxy"])
    for (const ttlMs of [1_000, 9_000]) {
      assert.include(client.lastOperation, { ttlMs, leaves: true })
      client.respond("Failed", { problem: problems.invalid })
    }
    expect([done.mock.calls, client.pending]).toEqual([[[problems.invalid]], []])
  })

  it.each(
    [
      ["SessionRenewed", { _tag: "NodeTooOld", node: "the other end", detail: expect.stringContaining("0.9.0") }],
      ["TimedOut", { _tag: "SessionExpired" }]
    ] as const
  )("a hold fails if its result is %s without a TTL", (result, problem) => {
    const [{ client, session }, done] = [holding(minimumHold), vi.fn()]
    session.keepUntil(20_000, done)
    client.respond(result)
    expect(done.mock.calls).toMatchObject([[problem]])
  })

  it("a hold without a response within the lease is logged, and continues in the background", () => {
    const { client, lock } = holding(minimumHold)
    lock.finish(ignore)
    client.run(8_100)
    expect([client.pending, lock.isKept, client.logs.lines.length]).toEqual([["RenewSession"], false, 1])
    assert.include(client.lastOperation, { ttlMs: 11_900 })
    assert.include(client.lastCall, { deadline: 20_000, isBlocking: false })
  })

  it("a close waits for a pending hold, and leaves the session in the cluster", () => {
    const [{ client, lock, session }, done] = [holding(minimumHold), vi.fn()]
    lock.beginWork()
    lock.finish(done)
    lock.finish(done)
    session.close(client.cleanup)
    expect([client.cleanup.wait(done), lock.isWorking, lock.isKept]).toEqual([true, false, false])
    client.respond("SessionRenewed", { ttlMs: 20_000 })
    expect(done).toHaveBeenCalledTimes(3)
    expect([client.pending, client.logs.lines, client.overReports, session.isOver]).toEqual([[], [], [false], true])
    expect([lock.isKept, lock.loss?.reason, lock.unexpectedLoss]).toEqual([true, "released", null])
  })
})
