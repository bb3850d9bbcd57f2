/** Tests what the handle of a lock reports to its holder, and when the handle sends a release. */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { holding, opened, type ScriptedSession } from "./ScriptedSession.ts"

const ignore = () => {}

/** Completes a renewal whose response has a revocation notice. */
const revoke = (client: ScriptedSession, endsInMs: number, fields: object = {}) => {
  client.session.renewNow()
  client.respond("SessionRenewed", { ttlMs: 9_000, notices: [{ token: 1, by: "ann", endsInMs, ...fields }] })
}

describe("The loss of a lock", () => {
  it.each([[Infinity, 7_100], [5_000, 4_000]])(
    "a lock with the deadline %d has %d ms left after one second, and none after its release",
    (holdLostAt, leftMillis) => {
      const { client, lock } = holding({}, { holdLostAt })
      client.run(1_000)
      assert.include(lock, { leftMillis, state: "held", name: "a" })
      lock.release(ignore)
      assert.include(lock, { leftMillis: 0, state: "lost", token: 1 })
    }
  )

  it.each(["token", "assertHeld", "signal"] as const)("%s reports a loss before any timer has fired", (access) => {
    const { client, lock } = holding()
    const { signal } = lock
    const read = { token: () => lock.token, assertHeld: () => lock.assertHeld(), signal: () => signal.throwIfAborted() }
    client.suspend(8_099)
    assert.doesNotThrow(read[access])
    client.suspend(1)
    assert.throws(read[access])
    assert.strictEqual(signal.reason, lock.loss)
    assert.strictEqual(lock.signal, signal)
  })

  it.each([[0, 1_100], [-5, 1_105], [1_000, 250]])(
    "if the clock gains %d ms on the timers, a deadline of 1,100 ms is reported after %d ms",
    (gainMillis, millis) => {
      const { client, lock } = holding({}, { holdLostAt: 1_100 })
      client.suspend(gainMillis)
      client.run(millis - 1)
      assert.isFalse(lock.isKnownLost)
      client.run(1)
      expect([lock.isKnownLost, lock.loss?.reason, client.timers.size]).toEqual([true, "max-hold", 1])
    }
  )

  it.each([[5_999, "held"], [6_000, "jeopardy"]])("after %d ms without a renewal, the state is %s", (millis, state) => {
    const { client, lock } = holding()
    client.run(millis)
    assert.strictEqual(lock.state, state)
  })

  it("a session checks only its held locks after a suspend", () => {
    const { client, lock } = holding({}, { holdLostAt: 5_000 })
    lock.release(ignore)
    const checkExpiry = vi.spyOn(lock, "checkExpiry")
    client.suspend(1_000)
    client.run(250)
    expect(checkExpiry).not.toHaveBeenCalled()
  })

  it("a listener is called for an earlier or later loss, unless it was removed or the holder has released", () => {
    const { client, lock } = holding()
    const [released, notified, silent] = [client.grant(), vi.fn(), vi.fn()]
    lock.onLost(notified)
    lock.onLost(silent)()
    released.onLost(silent)
    released.release(ignore)
    client.run(8_100)
    lock.onLost(notified)()
    released.onLost(silent)
    expect([notified.mock.calls, silent.mock.calls]).toEqual([[[lock.loss], [lock.loss]], []])
  })

  it("an error of the work becomes the cause of a loss and is logged, unless the loss has caused the error", () => {
    const [{ client, lock }, error] = [holding(), new Error("rollback failed")]
    lock.workFailed(error)
    lock.logWorkFailure()
    client.run(8_100)
    lock.workFailed(new Error("aborted", { cause: lock.loss }))
    lock.logWorkFailure()
    expect([lock.loss!.cause, client.logs.lines]).toEqual([undefined, []])
    lock.workFailed(error)
    lock.logWorkFailure()
    expect(Object.getOwnPropertyDescriptor(lock.loss, "cause"))
      .toEqual(Object.getOwnPropertyDescriptor(new Error("", { cause: error }), "cause"))
    assert.include(client.logs.lines[0]?.message, "rollback failed")
  })
})

describe("A revocation notice", () => {
  it("a later notice can shorten the remaining time but not extend it, and the holder sees the first notice", () => {
    const { client, lock } = holding()
    const { notice } = lock
    expect([notice.aborted, client.timers.size]).toEqual([false, 1])
    for (const endsInMs of [2_000, 1_000, 3_000]) revoke(client, endsInMs, { reason: "deploy" })
    expect(notice.reason).toEqual({ by: "ann", reason: "deploy", endsInMs: 2_000 })
    expect([lock.leftMillis, client.timers.size]).toEqual([900, 2])
    client.run(900)
    expect([lock.isKnownLost, lock.loss?.reason]).toEqual([true, "freed"])
  })

  it("a notice that overtakes its grant applies from the time of its renewal, and only to that grant", () => {
    const { client } = opened()
    revoke(client, 1_000)
    client.run(400)
    const [lock, other] = [client.grant(), client.grant()]
    expect([lock.leftMillis, lock.notice.reason.reason, other.notice.aborted]).toEqual([500, null, false])
  })

  it("a revoked lock is released once, when the cluster repeats that the grant has ended", () => {
    const { client, lock } = holding()
    revoke(client, 0)
    assert.isTrue(lock.isKnownLost)
    revoke(client, 1)
    expect(client.pending).toEqual([])
    for (const _ of [1, 2]) revoke(client, 0)
    expect(client.pending).toEqual(["Release"])
  })

  it.each([true, false])("a notice after a release causes no second release (revoked before: %s)", (wasRevoked) => {
    const { client, lock } = holding()
    if (wasRevoked) revoke(client, 0)
    lock.release(ignore)
    revoke(client, 0)
    expect([client.pending, lock.notice.aborted]).toEqual([["Release"], wasRevoked])
  })

  it.each(["before", "after"])("a notice %s the end of the work cancels the minimum hold", (when) => {
    const { client, lock } = holding({ atLeastMillis: 20_000 })
    if (when === "before") revoke(client, 5_000)
    lock.finish(ignore)
    if (when === "after") revoke(client, 5_000)
    expect([client.pending, lock.isKept]).toEqual([["Release"], false])
  })
})

describe("A release", () => {
  it("repeated releases share one request, and each caller is notified once", () => {
    const [{ client, lock }, done] = [holding({}, { holdLostAt: 5_000 }), vi.fn()]
    lock.beginWork()
    assert.isTrue(lock.isWorking)
    for (const _ of [1, 2]) lock.release(done)
    expect([client.pending, done.mock.calls, client.timers.size, lock.isWorking]).toEqual([["Release"], [], 1, false])
    client.respond("Released")
    lock.release(done)
    expect([client.pending, done.mock.calls.length, lock.loss?.reason]).toEqual([[], 3, "released"])
  })

  it("a release continues in the background after 5 s, with the same sequence number", () => {
    const [{ client, lock, session }, done] = [holding(), vi.fn()]
    lock.release(done)
    for (const deadline of [5_000, Infinity]) {
      expect([client.lastCall.deadline, client.lastOperation["seq"], session.seqDone]).toEqual([deadline, 2, 1])
      client.respond("TimedOut")
      expect(done).toHaveBeenCalledOnce()
    }
    expect([client.pending, session.seqDone]).toEqual([[], 2])
  })

  it.each([[999, "RenewSession"], [1_000, "Release"]])(
    "work that takes %d ms of a minimum hold of one second ends with %s",
    (millis, operation) => {
      const { client, lock } = holding({ atLeastMillis: 1_000 })
      client.run(millis)
      lock.finish(ignore)
      expect(client.pending).toEqual([operation])
    }
  )

  it("a lock that was lost for lack of progress gets no minimum hold, and ends with its session", () => {
    const { client, lock } = holding({ atLeastMillis: 20_000, progressMillis: 1_000 })
    client.run(8_100)
    lock.finish(ignore)
    expect([client.pending, lock.unexpectedLoss?.reason]).toEqual([["EndSession"], "no-progress"])
  })

  it("a discarded handle releases a shared grant only if it is the last handle", () => {
    const { client, session } = opened()
    const shared = { token: 1, claim: session.claims.getOrCreate("a", "me") }
    const [first, last, done] = [client.grant(shared), client.grant(shared), vi.fn()]
    first.discard()
    first.release(done)
    expect([first.loss?.reason, first.unexpectedLoss, done.mock.calls.length]).toEqual(["released", null, 1])
    expect([client.pending, last.state]).toEqual([[], "held"])
    last.discard()
    client.respond("Released")
    expect([session.claims.has("a", "me"), shared.claim.isHeld]).toEqual([false, false])
  })

  it("a shared grant of an expired session is released when its last holder has stopped", () => {
    const { client, session } = holding()
    const shared = { token: 2, claim: session.claims.getOrCreate("a", "me") }
    const [first, last] = [client.grant(shared), client.grant(shared)]
    client.run(8_100)
    first.release(ignore)
    expect(client.pending).toEqual([])
    last.release(ignore)
    expect([client.pending, session.claims.has("a", "me")]).toEqual([["Release"], false])
  })
})
