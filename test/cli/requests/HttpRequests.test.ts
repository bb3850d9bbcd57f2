/**
 * The messages and exit codes of failed requests, which must be accurate for every operation.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  NoLeader,
  NotHolder,
  OutcomeUnknown,
  Overloaded,
  RequestStale,
  SessionExpired
} from "../../../src/api/Problems.ts"
import { failureOf } from "../../../src/cli/requests/HttpRequests.ts"

const told = (error: unknown) => {
  const failure = failureOf("a", error)
  return ["code" in failure ? failure.code : null, failure.message]
}

describe("A failed request", () => {
  it("reports either that nothing changed or that the outcome is unknown", () => {
    const leaderless = "the cluster has no leader: see holdfast status"
    assert.deepStrictEqual(told(new NoLeader({})), [69, `${leaderless}. Nothing was changed`])
    assert.deepStrictEqual(told(new NoLeader({ detail: "A read." })), [69, leaderless])
    assert.deepStrictEqual(told(new Overloaded({})), [75, "the cluster is overloaded. Nothing was changed"])
    const unknown = "the outcome is unknown; the request may have taken effect"
    assert.deepStrictEqual(told(new OutcomeUnknown({})), [69, unknown])
    assert.deepStrictEqual(told(new Error("connection refused")), [69, unknown])
  })

  it("exits with 74 if the lock is not held or the session has ended", () => {
    assert.deepStrictEqual(told(new NotHolder({})), [
      74,
      "\"a\" is not held by this session with this token; nothing was released"
    ])
    assert.deepStrictEqual(told(new SessionExpired({})), [74, "the session has ended, and all its locks are lost"])
    assert.strictEqual(told(new RequestStale({}))[0], 1)
  })
})
