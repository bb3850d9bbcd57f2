/**
 * The messages for a script whose operation failed: they are true for every operation.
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

describe("a script whose operation did not go through", () => {
  it("says that nothing was done, or that the outcome is unknown", () => {
    const leaderless = "the cluster has no leader: see holdfast status"
    assert.deepStrictEqual(told(new NoLeader({})), [69, `${leaderless}. Nothing was done`])
    assert.deepStrictEqual(told(new NoLeader({ detail: "A read." })), [69, leaderless])
    assert.deepStrictEqual(told(new Overloaded({})), [75, "the cluster is overloaded. Nothing was done"])
    const unknown = "no node knows the outcome; the request may have been done"
    assert.deepStrictEqual(told(new OutcomeUnknown({})), [69, unknown])
    assert.deepStrictEqual(told(new Error("connection refused")), [69, unknown])
  })

  it("is told what is not held", () => {
    assert.deepStrictEqual(told(new NotHolder({})), [
      74,
      "\"a\" is not held by this session with this token; nothing was released"
    ])
    assert.deepStrictEqual(told(new SessionExpired({})), [74, "the session is gone, and with it all that it held"])
    assert.strictEqual(told(new RequestStale({}))[0], 1)
  })
})
