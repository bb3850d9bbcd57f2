/** Clients of release 0.1.0 must not receive enum values that would fail their streams. */
import { assert, describe, it } from "@effect/vitest"
import { toLegacyEvent } from "../../../src/older/server/LegacyEvents.ts"

const about = { name: "a", mode: "exclusive", label: "", owner: "", queueLength: 0, token: 7 } as const

describe("A client of release 0.1.0", () => {
  it("a 0.1.0 client sees a force-release as `max-hold`, and gets no revocation notice", () => {
    const notice = { id: "1.1", event: "notice", data: { ...about, by: "ops", endsInMs: 5 } } as const
    const expired = { id: "2.1", event: "expired", data: { ...about, heldMs: 9, reason: "freed" } } as const
    assert.deepStrictEqual([notice, expired].flatMap(toLegacyEvent), [
      { ...expired, data: { ...expired.data, reason: "max-hold" } }
    ])
  })
})
