/**
 * Tests that a burst of renewals is batched, that no other request is delayed, and that none is lost.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { RequestId, SessionHash } from "../../../src/lock/Identifiers.ts"
import type { RenewSession } from "../../../src/lock/LockCommand.ts"
import { defaultWindowSize } from "../../../src/node/admission/Window.ts"
import type { Operation, Pending } from "../../../src/node/requests/PendingRequests.ts"
import * as RenewalBatcher from "../../../src/node/requests/RenewalBatcher.ts"
import {
  batchSizeMax,
  paceMillis,
  routinePaceMillis,
  routineSlackMillisMin,
  unpacedMax
} from "../../../src/node/requests/RenewalPace.ts"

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

const renewal = (request: string, fields: Partial<RenewSession> = {}): Pending =>
  requestOf(request, {
    command: { _tag: "RenewSession", request: RequestId.make(request), session: SessionHash.make("session"), ...fields }
  })

const query = (request: string): Pending => requestOf(request, { query: { _tag: "Sessions", limit: 1, cursor: null } })

const routine = { session: SessionHash.make("routine") }
const table = { renewalSlack: (session: SessionHash) => routineSlackMillisMin - (session === routine.session ? 0 : 1) }
const leases = { table: () => table }

/** A pacer, and the ids of the requests that it has submitted. */
const paced = Effect.gen(function*() {
  const submitted: Array<string> = []
  const offer = yield* RenewalBatcher.make(leases, ({ request }) => void submitted.push(request))
  const offerRenewals = (from: number, until: number, fields?: Partial<RenewSession>) => {
    for (let at = from; at < until; at++) offer(renewal(`${at}`, fields))
  }
  return { offer, submitted, offerRenewals }
})

const names = (from: number, until: number) => Array.from({ length: until - from }, (_, at) => `${from + at}`)

describe("Renewals", () => {
  it.effect("renewals within the burst size are submitted immediately", () =>
    Effect.gen(function*() {
      const { submitted, offerRenewals } = yield* paced
      offerRenewals(0, unpacedMax)
      assert.deepStrictEqual(submitted, names(0, unpacedMax))
    }))

  it.effect("a full batch is submitted immediately, so that it cannot fill the admission window", () =>
    Effect.gen(function*() {
      const { submitted, offerRenewals } = yield* paced
      const count = unpacedMax + batchSizeMax
      offerRenewals(0, count - 1)
      assert.lengthOf(submitted, unpacedMax)
      offerRenewals(count - 1, count + 1)
      assert.deepStrictEqual(submitted, names(0, count))
      // The leader can hold a second batch.
      assert.isBelow(2 * batchSizeMax, defaultWindowSize.initial)
    }))

  it.effect("renewals that arrive no faster than the pacing rate are never delayed", () =>
    Effect.gen(function*() {
      const { submitted, offerRenewals } = yield* paced
      for (let at = 0; at < 5 * unpacedMax; at++) {
        offerRenewals(at, at + 1)
        assert.lengthOf(submitted, at + 1)
        yield* TestClock.adjust(paceMillis)
      }
    }))

  it.effect("renewals beyond the burst size are submitted together, in order, after one interval", () =>
    Effect.gen(function*() {
      const { submitted, offerRenewals } = yield* paced
      const first = unpacedMax
      offerRenewals(0, first + 50)
      assert.lengthOf(submitted, first)
      yield* TestClock.adjust(paceMillis - 1)
      offerRenewals(first + 50, first + 60)
      assert.lengthOf(submitted, first)
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(submitted, names(0, first + 60))
      offerRenewals(first + 60, first + 70)
      assert.lengthOf(submitted, first + 60)
      yield* TestClock.adjust(paceMillis)
      assert.deepStrictEqual(submitted, names(0, first + 70))
    }))

  it.effect("delayed renewals are submitted exactly once, ahead of the next request of another kind", () =>
    Effect.gen(function*() {
      const { submitted, offer, offerRenewals } = yield* paced
      offerRenewals(0, unpacedMax + 2)
      offer(query("query"))
      assert.deepStrictEqual(submitted, [...names(0, unpacedMax + 2), "query"])
      yield* TestClock.adjust(10 * paceMillis)
      assert.lengthOf(submitted, unpacedMax + 3)
    }))

  it.effect("routine renewals beyond the burst size wait for the longer interval", () =>
    Effect.gen(function*() {
      const { submitted, offerRenewals } = yield* paced
      offerRenewals(0, 50, routine)
      yield* TestClock.adjust(routinePaceMillis - 1)
      assert.lengthOf(submitted, unpacedMax)
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(submitted, names(0, 50))
    }))

  for (
    const [kind, fields] of Object.entries({
      "with less slack": {},
      "with a new TTL": { ...routine, ttlMs: 60_000 },
      "that starts a minimum hold": { ...routine, leaves: true }
    })
  ) {
    it.effect(`a renewal ${kind} ends the wait of the routine renewals after the shorter interval`, () =>
      Effect.gen(function*() {
        const { submitted, offerRenewals } = yield* paced
        offerRenewals(0, 20, routine)
        offerRenewals(20, 21, fields)
        offerRenewals(21, 30, routine)
        yield* TestClock.adjust(paceMillis - 1)
        assert.lengthOf(submitted, unpacedMax)
        yield* TestClock.adjust(1)
        assert.deepStrictEqual(submitted, names(0, 30))
        offerRenewals(30, 31, routine)
        yield* TestClock.adjust(routinePaceMillis - 1)
        assert.lengthOf(submitted, 30)
      }))
  }

  it.effect("the pacer allows a full burst of renewals again after an idle period", () =>
    Effect.gen(function*() {
      const { submitted, offerRenewals } = yield* paced
      offerRenewals(0, 100)
      yield* TestClock.adjust(2 * unpacedMax * paceMillis)
      offerRenewals(100, 100 + unpacedMax)
      assert.lengthOf(submitted, 100 + unpacedMax)
    }))
})
