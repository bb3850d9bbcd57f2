/** The safety rules and limits for calls that have several attempts in flight. */
import { assert, describe, it } from "@effect/vitest"
import { SessionExpired } from "../../src/api/Problems.ts"
import { Channel } from "../../src/client/engine/Channel.ts"
import { makeManualEngine, type Sent } from "./ManualEngine.ts"

const tagsOf = (sent: ReadonlyArray<Sent>) => sent.map(({ operation }) => operation._tag)

/** A holder that has sent its renewal at 5 s, and again on another connection at 7 s. */
const withTwoRenewals = () => {
  const client = makeManualEngine()
  const acquire = client.acquire("a")
  client.settle()
  client.pass(5_000)
  client.wake()
  const older = client.take()[0]!
  client.pass(2_000)
  client.reconnect()
  return { client, lock: acquire.lock!, older, newer: client.take()[0]! }
}

describe("A call with two attempts", () => {
  it.each([["older", 11_500], ["newer", 13_500]] as const)(
    "a lease counts from the %s renewal if that one is answered",
    (answered, leftMillis) => {
      const { client, lock, ...attempts } = withTwoRenewals()
      client.perform(attempts[answered])
      client.deliver()
      assert.strictEqual(lock.leftMillis, leftMillis)
    }
  )

  it.each([["older", "held"], ["newer", "lost"]] as const)(
    "an error of the %s renewal leaves the lock %s",
    (failed, state) => {
      const { client, lock, ...attempts } = withTwoRenewals()
      client.reject(attempts[failed], new SessionExpired({}))
      assert.strictEqual(lock.state, state)
    }
  )

  it("the response to a renewal from before a force-release does not hide the notice in the next response", () => {
    const { client, lock, newer } = withTwoRenewals()
    client.perform(newer)
    lock.grant.session.renewNow()
    const { id } = client.take()[0]!.operation
    client.deliver()
    assert.isFalse(lock.notice.aborted)
    const notices = [{ lock: "a", token: lock.grant.token, by: "ops", endsInMs: 5_000 }]
    client.calls.receive([{ _tag: "SessionRenewed", id, ttlMs: 15_000, notices }])
    assert.isTrue(lock.notice.aborted)
  })

  it("an older attempt's grant completes an acquire, and the resend grants nothing else", () => {
    const { client } = withTwoRenewals()
    const acquire = client.acquire("b")
    client.take().forEach(client.perform)
    client.reconnect()
    const resent = client.take()
    client.deliver()
    resent.forEach(client.perform)
    assert.deepStrictEqual(client.holders("b"), [acquire.lock?.grant.token])
  })
})

describe("The limits on attempts", () => {
  it("an overdue call is resent until it has four attempts in flight", () => {
    const { client } = withTwoRenewals()
    for (const count of [1, 1, 0]) {
      client.calls.resendOverdue(0)
      assert.lengthOf(client.take(), count)
    }
  })

  it("an overdue call is resent on a new stream, but not on the stream that carries it", () => {
    const client = makeManualEngine()
    const makeStream = () => new Channel(false, true, true)
    const resend = () => {
      client.calls.resendOverdue(0)
      return tagsOf(client.take())
    }
    client.calls.connected(makeStream())
    client.acquire("a")
    assert.deepStrictEqual(tagsOf(client.take()), ["OpenSession"])
    assert.isEmpty(resend())
    client.calls.connected(makeStream(), "move")
    assert.isEmpty(client.take())
    assert.deepStrictEqual(resend(), ["OpenSession"])
    assert.isEmpty(resend())
  })

  it("an overdue renewal is resent on the stream that carries it", () => {
    const { client } = withTwoRenewals()
    client.calls.connected(new Channel(false, true, true))
    client.take()
    client.calls.resendOverdue(0)
    assert.deepStrictEqual(tagsOf(client.take()), ["RenewSession"])
  })

  it.each([["a stream", false, 128], ["plain HTTP", true, 64]] as const)(
    "a switch to %s sends the renewal and one window of opens, and the other opens follow",
    (_, isPooled, window) => {
      const { client } = withTwoRenewals()
      const acquires = Array.from({ length: 200 }, (_, at) => client.acquire(`${at}`, { progressMillis: 60_000 }))
      client.reconnect(isPooled)
      const sent = client.take()
      assert.deepStrictEqual(tagsOf(sent), ["RenewSession", ...Array(window).fill("OpenSession")])
      sent.forEach(client.perform)
      client.settle()
      assert.isTrue(acquires.every(({ lock }) => lock !== null))
    }
  )
})
