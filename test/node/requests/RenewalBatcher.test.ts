/**
 * Tests that a burst of renewals is batched, that no other request is delayed, and that none is lost.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { RequestId, SessionHash } from "../../../src/lock/Identifiers.ts"
import type { Operation, Pending } from "../../../src/node/requests/PendingRequests.ts"
import * as RenewalBatcher from "../../../src/node/requests/RenewalBatcher.ts"

const requestOf = (request: string, operation: Operation): Pending => ({
  request,
  operation,
  origin: null,
  trace: undefined,
  receivedAtMillis: 0,
  deadlineMillis: 1000,
  settle: () => {},
  sentTo: null,
  sentAtMillis: 0,
  attempts: 0,
  isQueued: false
})

const renewal = (request: string): Pending =>
  requestOf(request, {
    command: { _tag: "RenewSession", request: RequestId.make(request), session: SessionHash.make("session") }
  })

const query = (request: string): Pending => requestOf(request, { query: { _tag: "Sessions", limit: 1, cursor: null } })

/** A pacer, and the ids of the requests that it has submitted. */
const paced = Effect.gen(function*() {
  const submitted: Array<string> = []
  const pacer = yield* RenewalBatcher.make(({ request }) => void submitted.push(request))
  const offerRenewals = (from: number, until: number) => {
    for (let at = from; at < until; at++) pacer.offer(renewal(`${at}`))
  }
  return { ...pacer, submitted, offerRenewals }
})

const names = (from: number, until: number) => Array.from({ length: until - from }, (_, at) => `${from + at}`)

describe("Renewals", () => {
  it.effect("renewals within the burst size are submitted immediately", () =>
    Effect.gen(function*() {
      const { submitted, offerRenewals } = yield* paced
      offerRenewals(0, RenewalBatcher.unpacedMax)
      assert.deepStrictEqual(submitted, names(0, RenewalBatcher.unpacedMax))
    }))

  it.effect("renewals that arrive no faster than the pacing rate are never delayed", () =>
    Effect.gen(function*() {
      const { submitted, offerRenewals } = yield* paced
      for (let at = 0; at < 5 * RenewalBatcher.unpacedMax; at++) {
        offerRenewals(at, at + 1)
        assert.lengthOf(submitted, at + 1)
        yield* TestClock.adjust(RenewalBatcher.paceMillis)
      }
    }))

  it.effect("renewals beyond the burst size are submitted together, in order, after one interval", () =>
    Effect.gen(function*() {
      const { submitted, offerRenewals } = yield* paced
      const first = RenewalBatcher.unpacedMax
      offerRenewals(0, first + 50)
      assert.lengthOf(submitted, first)
      yield* TestClock.adjust(RenewalBatcher.paceMillis - 1)
      offerRenewals(first + 50, first + 60)
      assert.lengthOf(submitted, first)
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(submitted, names(0, first + 60))
      offerRenewals(first + 60, first + 70)
      assert.lengthOf(submitted, first + 60)
      yield* TestClock.adjust(RenewalBatcher.paceMillis)
      assert.deepStrictEqual(submitted, names(0, first + 70))
    }))

  it.effect("delayed renewals are submitted exactly once, ahead of the next request of another kind", () =>
    Effect.gen(function*() {
      const { submitted, offer, offerRenewals } = yield* paced
      offerRenewals(0, RenewalBatcher.unpacedMax + 2)
      offer(query("query"))
      assert.deepStrictEqual(submitted, [...names(0, RenewalBatcher.unpacedMax + 2), "query"])
      yield* TestClock.adjust(10 * RenewalBatcher.paceMillis)
      assert.lengthOf(submitted, RenewalBatcher.unpacedMax + 3)
    }))

  it.effect("the pacer allows a full burst of renewals again after an idle period", () =>
    Effect.gen(function*() {
      const { submitted, offerRenewals } = yield* paced
      offerRenewals(0, 100)
      yield* TestClock.adjust(2 * RenewalBatcher.unpacedMax * RenewalBatcher.paceMillis)
      offerRenewals(100, 100 + RenewalBatcher.unpacedMax)
      assert.lengthOf(submitted, 100 + RenewalBatcher.unpacedMax)
    }))
})
