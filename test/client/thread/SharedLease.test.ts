/** How a session uses the renewal thread, whose renewals the test supplies. The TTL is 9 s. */
import { describe, expect, it } from "vitest"
import { SessionExpired } from "../../../src/api/Problems.ts"
import type { SessionOptions } from "../../../src/client/engine/ClientSession.ts"
import { never, SharedTimes, Slot } from "../../../src/client/thread/Protocol.ts"
import { type RenewalThread, SharedLease } from "../../../src/client/thread/RenewalThread.ts"
import { idleMillis } from "../../../src/client/thread/SharedWorker.ts"
import { stub } from "../../support/Stub.ts"
import { holding } from "../ScriptedSession.ts"

const withThread = (options: Partial<SessionOptions> = {}, holdLostAt = Infinity) => {
  const shared = new SharedLease(9_000, () => {}, () => {})
  shared.heartbeat(0, 0)
  const held = holding(
    { ...options, thread: stub<RenewalThread>({ watch: () => shared, refresh: () => {} }) },
    { holdLostAt }
  )
  /** Reports a renewal, after those that the thread has sent every 3 s until then. */
  const renewed = (sentAt: number, endsInMs?: number, tokens = [1]) => {
    for (let at = 3_000; at < sentAt; at += 3_000) shared.offer({ sentAt: at, notices: [], expiry: null })
    const notices = endsInMs === undefined ? [] : tokens.map((token) => ({ lock: "a", token, by: "ann", endsInMs }))
    shared.offer({ sentAt, notices, expiry: null })
  }
  const expired = (sentAt: number) => shared.offer({ sentAt, notices: [], expiry: new SessionExpired({}) })
  return { ...held, shared, renewed, expired, times: new SharedTimes(shared.memory) }
}

describe("A read of a lock while the event loop is blocked", () => {
  it("counts the lease from the send time of the thread's latest renewal", () => {
    const { client, lock, renewed } = withThread()
    client.suspend(20_000)
    renewed(18_000)
    renewed(15_000)
    expect([lock.leftMillis, lock.state]).toEqual([6_100, "held"])
    client.suspend(6_100)
    expect(lock.loss?.reason).toBe("expired")
    renewed(26_000)
    expect(lock.state).toBe("lost")
  })

  it.each([[8_099, "held"], [8_100, "lost"]])("after a gap of %d ms between renewals, is %s", (millis, state) => {
    const { client, lock, shared, times } = withThread()
    lock.beginWork()
    client.suspend(12_000)
    for (const sentAt of [millis, 12_000]) shared.offer({ sentAt, notices: [], expiry: null })
    expect([lock.state, times.get(Slot.renewUntil)]).toEqual([state, Number.MAX_SAFE_INTEGER])
  })

  it("sees a notice through its signal alone, and the loss at the end of the grace period", () => {
    const { client, lock, renewed } = withThread()
    const { notice, signal } = lock
    client.suspend(12_000)
    renewed(12_000, 1_000)
    expect([notice.aborted, signal.aborted]).toEqual([true, false])
    client.suspend(900)
    expect(signal.reason.reason).toBe("freed")
  })

  it("sees the notices of all locks, also in the listener of another one", () => {
    const { client, lock, renewed } = withThread()
    const other = client.grant()
    const states: Array<string> = []
    lock.onLost(() => states.push(other.state))
    client.suspend(12_000)
    renewed(12_000, 0, [1, 2])
    expect([lock.state, states]).toEqual(["lost", ["lost"]])
  })

  it("ends the lock at its maximum hold despite renewals", () => {
    const { client, lock, renewed } = withThread({}, 10_000)
    client.suspend(10_000)
    renewed(9_000)
    expect(lock.loss?.reason).toBe("max-hold")
  })

  it("reports a session that the cluster has ended", () => {
    const { client, expired, lock } = withThread()
    client.suspend(3_000)
    expired(3_000)
    expect(lock.loss?.reason).toBe("session-ended")
  })

  it.each([[false, "paused"], [true, "slow"]])(
    "explains an expiry (the thread has tried: %s) as %s",
    (tried, cause) => {
      const { client, lock, times } = withThread()
      client.calls.observations.expectTick(0, 0)
      if (tried) times.set(Slot.attemptedAt, 3_000)
      client.suspend(9_000)
      expect(lock.loss?.diagnosis?.cause).toBe(cause)
    }
  )
})

describe("A session with the renewal thread", () => {
  it("applies the thread's notice to a later grant, although an older response has arrived in between", () => {
    const { client, renewed } = withThread()
    client.run(3_000)
    client.suspend(9_000)
    renewed(12_000, 0, [2])
    client.respond("SessionRenewed")
    expect(client.grant().loss?.reason).toBe("freed")
  })

  it("keeps its minimum hold, although the cluster has since rejected the thread's renewal", () => {
    const { client, expired, lock, session } = withThread({ atLeastMillis: 60_000 })
    lock.finish(() => {})
    client.suspend(3_000)
    expired(3_000)
    expect(session.isOver).toBe(false)
    client.respond("SessionRenewed", { ttlMs: 60_000 })
    expect(lock.isKept).toBe(true)
  })

  it("allows renewals only while it holds a lock", () => {
    const { lock, times } = withThread()
    expect(times.get(Slot.renewUntil)).toBe(Number.MAX_SAFE_INTEGER)
    lock.release(() => {})
    expect(times.get(Slot.renewUntil)).toBe(never)
  })

  it("allows renewals after its lease only while work is running", () => {
    const { client, lock, times } = withThread()
    client.grant()
    lock.beginWork()
    client.run(20_000)
    expect([times.get(Slot.renewUntil), times.get(Slot.heartbeatAt)]).toEqual([Number.MAX_SAFE_INTEGER, 19_850])
    lock.release(() => {})
    expect(times.get(Slot.renewUntil)).toBe(never)
  })

  it("reports an idle event loop only if it has waited for half of the time", async () => {
    const shared = new SharedLease(1_000, () => {}, () => {})
    const times = new SharedTimes(shared.memory)
    // The second heartbeat follows without any real idle time.
    for (const now of [100, 200]) shared.heartbeat(0, now)
    expect(times.get(Slot.idleAt)).toBe(100)
    const from = idleMillis()
    await expect.poll(idleMillis).toBeGreaterThan(from + 20)
    shared.heartbeat(0, 230)
    expect(times.get(Slot.idleAt)).toBe(230)
  })

  it("allows renewals until the progress timeout, which a beat of the blocking work extends", () => {
    const { client, lock, times } = withThread({ progressMillis: 2_000 })
    expect(times.get(Slot.renewUntil)).toBe(2_000)
    client.suspend(1_500)
    lock.beat()
    expect(times.get(Slot.renewUntil)).toBe(3_500)
  })

  it("sends heartbeats only from the event loop, and until it is over", () => {
    const { client, lock, session, times } = withThread()
    client.run(1_000)
    client.suspend(1_000)
    expect([lock.state, times.get(Slot.heartbeatAt)]).toEqual(["held", 1_000])
    session.expired()
    client.run(250)
    expect(times.get(Slot.heartbeatAt)).toBe(never)
  })
})
