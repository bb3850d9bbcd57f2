/**
 * Tests a renewal that the pacer delays until the inbox is full. It gets at most one outcome, and `overloaded` only if
 * it was certainly not executed.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { RequestId, SessionHash } from "../../../src/lock/Identifiers.ts"
import type { Outcome } from "../../../src/node/requests/PendingRequests.ts"
import { paceMillis, unpacedMax } from "../../../src/node/requests/RenewalPace.ts"
import * as Submitter from "../../../src/node/requests/Submitter.ts"
import { node } from "../../raft/support/build.ts"
import { makeReplica } from "../support/replica.ts"

/** Submits renewals until the pacer delays one. No main loop runs, so the small inbox stays full. */
const delayed = Effect.gen(function*() {
  const { replica } = yield* makeReplica(node())
  const { requests, state } = replica
  const submitter = yield* Submitter.make(replica)
  const renew = (request: string, settle: (outcome: Outcome) => void) => {
    const command = { _tag: "RenewSession", request: RequestId.make(request), session: SessionHash.make("s") } as const
    return submitter.start(request, { command }, 0, settle)
  }
  for (let at = 0; at < unpacedMax; at++) renew(`early ${at}`, () => {})
  const outcomes: Array<Outcome> = []
  const forget = renew("delayed", (outcome) => outcomes.push(outcome))
  const markSent = () => void (requests.get("delayed")!.sentTo = { leader: state.self, term: state.term })
  return { forget, markSent, outcomes }
})

describe("A delayed renewal that finds the inbox full", () => {
  it.effect("a delayed renewal does not fail as overloaded if a retry has already sent it to the leader", () =>
    Effect.gen(function*() {
      const { markSent, outcomes } = yield* delayed
      markSent()
      yield* TestClock.adjust(paceMillis)
      assert.deepStrictEqual(outcomes, [])
    }))

  it.effect("a delayed renewal gets no outcome if its caller has disconnected", () =>
    Effect.gen(function*() {
      const { forget, outcomes } = yield* delayed
      forget()
      yield* TestClock.adjust(paceMillis)
      assert.deepStrictEqual(outcomes, [])
    }))

  it.effect("a delayed renewal that was never sent fails as overloaded when the inbox is full", () =>
    Effect.gen(function*() {
      const { outcomes } = yield* delayed
      yield* TestClock.adjust(paceMillis - 1)
      assert.deepStrictEqual(outcomes, [])
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(outcomes, [{ failure: "overloaded" }])
    }))
})
