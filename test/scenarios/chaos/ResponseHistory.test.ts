/**
 * Tests that a chaos client records only what its responses prove.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Session } from "./load/HttpClient.ts"
import { Recorder, vacuousRunFaults } from "./load/Recorder.ts"
import { type Exchange, type LockRequest, recordResponse } from "./load/ResponseHistory.ts"

const held = { name: "a", owner: "o", token: 7 }
const acquire: LockRequest = { op: "acquire", name: "a", owner: "o", waitMs: 50 }
const release: LockRequest = { op: "release", held }
const renew: LockRequest = { op: "renew", held }
const get: LockRequest = { op: "get", name: "a" }

const granted = { status: 200, body: { token: 7, expiresInMs: 900 } }
const done = { status: 200, body: {} }
const none = { status: 0, body: {} }
const problem = (slug: string, status = 409) => ({ status, body: { type: `/problems/${slug}` } })

/** Summarizes everything that one response records. */
const recorded = (request: LockRequest, reply: Exchange["reply"], attempts: ReadonlyArray<number> = [10]) => {
  const recorder = new Recorder()
  const session: Session = { client: "c", id: "s", ttlMillis: 1, seq: 0, owners: 0, livesUntil: 0, isLost: false }
  recordResponse(recorder, session, request, { reply, attempts, end: 99, isCertain: reply.status !== 0 })
  const lines = recorder.operations.map(({ end, leaseMs, op, result, start, token, waitMs }) =>
    [op, result, token, `${start}-${end}`, ...(leaseMs === undefined ? [] : [`for ${leaseMs}`]), waitMs].join(" ")
      .trim()
  )
  return {
    lines,
    faults: recorder.faults.map(({ rule }) => rule),
    isLost: session.isLost,
    livesUntil: session.livesUntil
  }
}

describe("the recorded history", () => {
  it("the history has the token and lease of a grant", () =>
    assert.deepStrictEqual(recorded(acquire, granted).lines, ["acquire ok 7 10-99 for 900"]))

  it("the history marks the first two attempts as unknown when the third is granted", () =>
    assert.deepStrictEqual(recorded(acquire, granted, [10, 20, 30]).lines, [
      "acquire unknown  10-99",
      "acquire unknown  20-99",
      "acquire ok 7 10-99 for 900"
    ]))

  it("the history has the wait time of a rejected acquire only if it was not retried", () => {
    assert.deepStrictEqual(recorded(acquire, problem("wait-timeout")).lines, ["acquire held  10-99 50"])
    assert.deepStrictEqual(recorded(acquire, problem("lock-held"), [10, 20]).lines, [
      "acquire unknown  10-99",
      "acquire held  20-99"
    ])
  })

  it("the history marks an acquire in an expired session as failed", () => {
    const { isLost, lines } = recorded(acquire, problem("session-expired", 404))
    assert.deepStrictEqual(lines, ["acquire fail  10-99"])
    assert.isTrue(isLost)
  })

  it("the history has the result of a release, or unknown if a retry was rejected", () => {
    assert.deepStrictEqual(recorded(release, done, [10, 20]).lines, ["release ok 7 10-99"])
    assert.deepStrictEqual(recorded(release, problem("not-holder")).lines, ["release not_holder 7 10-99"])
    assert.deepStrictEqual(recorded(release, problem("not-holder"), [10, 20]).lines, ["release unknown 7 10-99"])
  })

  it("the history dates a renewal from the attempt that got the response", () => {
    const { lines, livesUntil } = recorded(renew, done, [10, 20])
    assert.deepStrictEqual(lines, ["renew ok 7 20-99 for 1"])
    assert.strictEqual(livesUntil, 20 + 1e6)
    assert.deepStrictEqual(recorded(renew, problem("session-expired", 404)).lines, ["renew not_holder 7 10-99"])
  })

  it("the history has the holder that a read returned", () => {
    const free = { status: 200, body: { holders: [] } }
    const shown = { status: 200, body: { holders: [{ owner: "p", token: 8 }] } }
    assert.deepStrictEqual(recorded(get, free).lines, ["get ok  10-99"])
    assert.deepStrictEqual(recorded(get, shown, [10, 20]).lines, ["get ok 8 20-99"])
  })

  it("the history identifies a Redis holder in a read by its value", () => {
    const recorder = new Recorder()
    const session: Session = { client: "c", id: "s", ttlMillis: 1, seq: 0, owners: 0, livesUntil: 0, isLost: false }
    const reply = { status: 200, body: { holders: [{ owner: "", token: 8, value: "redis1/5" }] } }
    recordResponse(recorder, session, get, { reply, attempts: [10], end: 99, isCertain: true })
    assert.deepStrictEqual(recorder.operations.map(({ owner }) => owner), ["redis1/5"])
  })

  it("the history marks an uncertain response as unknown, and reports a fault", () => {
    for (const request of [acquire, release, renew, get]) {
      const { faults, isLost, lines } = recorded(request, none)
      assert.match(lines[0] ?? "", /^\w+ unknown /)
      assert.deepStrictEqual(faults, ["unanswered request"])
      assert.isTrue(isLost)
    }
  })

  it("an unexpected response is reported as a fault", () => {
    assert.deepStrictEqual(recorded(acquire, problem("mode-conflict")).faults, ["unexpected answer"])
    assert.deepStrictEqual(recorded(get, problem("not-found", 404)).faults, ["unexpected answer"])
    const two = { status: 200, body: { holders: [{ owner: "p", token: 8 }, { owner: "q", token: 9 }] } }
    assert.deepStrictEqual(recorded(get, two).faults, ["unexpected answer"])
  })
})

describe("a session expiry", () => {
  const ended = (end: number) => {
    const recorder = new Recorder()
    const session = { client: "c", id: "s", ttlMillis: 5, seq: 0, owners: 0, livesUntil: 5e6, isLost: false }
    const reply = problem("session-expired", 404)
    recordResponse(recorder, session, renew, { reply, attempts: [1e6], end, isCertain: true })
    return recorder.faults.map(({ rule }) => rule)
  }

  it("an early session expiry is a fault", () => assert.deepStrictEqual(ended(4.999e6), ["lost session"]))

  it("a session expiry at the deadline is not a fault", () => assert.deepStrictEqual(ended(5e6), []))
})

describe("a run", () => {
  const grants = Array.from({ length: 150 }, (_, start) => ({
    client: "c",
    op: "acquire",
    ...held,
    result: "ok",
    start,
    end: start
  } as const))

  it("a run that grants too few locks for its duration is reported as a fault", () =>
    assert.deepStrictEqual(vacuousRunFaults(grants, 3.1).map(({ rule }) => rule), ["vacuous run"]))

  it("a run with enough grants is valid", () => assert.deepStrictEqual(vacuousRunFaults(grants, 3), []))

  it("a run is vacuous if one kind of client never gets a lock", () => {
    const refused = [1, 2].map((at) => ({ ...grants[0]!, client: `redis${at}`, token: null, result: "held" } as const))
    const messages = (operations: Parameters<typeof vacuousRunFaults>[0]) =>
      vacuousRunFaults(operations, 3).map(({ message }) => message)
    assert.deepStrictEqual(messages([...grants, ...refused]), ["no redis was granted a lock"])
    assert.deepStrictEqual(messages([...grants, ...refused, { ...grants[0]!, client: "redis3" }]), [])
  })
})
