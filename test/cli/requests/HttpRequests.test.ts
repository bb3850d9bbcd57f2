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

const exitOf = (error: unknown) => {
  const failure = failureOf("a", error)
  return ["code" in failure ? failure.code : null, failure.message]
}

describe("A failed request", () => {
  it("the message for a failed request says whether nothing changed or the outcome is unknown", () => {
    const leaderless = "the cluster has no leader: see holdfast status"
    assert.deepStrictEqual(exitOf(new NoLeader({})), [69, `${leaderless}. Nothing was changed`])
    assert.deepStrictEqual(exitOf(new NoLeader({ detail: "A read." })), [69, leaderless])
    assert.deepStrictEqual(exitOf(new Overloaded({ limit: "load" })), [
      75,
      "the cluster is overloaded. Nothing was changed"
    ])
    const unknown = "the outcome is unknown; the request may have taken effect"
    assert.deepStrictEqual(exitOf(new OutcomeUnknown({})), [69, unknown])
    assert.deepStrictEqual(exitOf(new Error("connection refused")), [69, unknown])
  })

  it("the exit code is 74 if the lock is not held or the session has ended", () => {
    assert.deepStrictEqual(exitOf(new NotHolder({})), [
      74,
      "\"a\" is not held by this session with this token; nothing was released"
    ])
    assert.deepStrictEqual(exitOf(new SessionExpired({})), [74, "the session has ended, and all its locks are lost"])
    assert.strictEqual(exitOf(new RequestStale({}))[0], 1)
  })
})
