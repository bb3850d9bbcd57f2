/** The event feed lists single events, or summarizes them as rates in a busy cluster. */
import { assert, describe, it, vi } from "@effect/vitest"
import { type EventKind, type EventThrottle, makeEventWindow } from "../../src/dashboard/EventThrottle.ts"

const event = (kind: EventKind, id: number) => ({ kind, data: JSON.stringify({ name: `l${id}` }), id: `${id}.1` })

const grantsAndReleases = (count: number, from = 0) =>
  Array.from({ length: count }, (_, at) => [event("granted", from + 2 * at), event("released", from + 2 * at + 1)])
    .flat()

const idsOf = ({ events }: EventThrottle) => events.map(({ id }) => id)

describe("The event window", () => {
  it("the event window lists the newest event first and keeps at most its capacity", () => {
    const advance = makeEventWindow(3)
    assert.deepStrictEqual(idsOf(advance(grantsAndReleases(1), 0)), ["1.1", "0.1"])
    const later = advance(grantsAndReleases(1, 2), 250)
    assert.deepStrictEqual(idsOf(later), ["3.1", "2.1", "1.1"])
    assert.isNull(later.perSecond)
  })

  it("the event window shows only rates and rare events above 20 events per second, until the rate drops", () => {
    const advance = makeEventWindow(100)
    assert.isNull(advance(grantsAndReleases(30), 0).perSecond)
    const busy = advance([...grantsAndReleases(270, 100), event("expired", 7)], 250)
    assert.deepStrictEqual(busy.perSecond, { granted: 100, released: 100, expired: 0 })
    assert.deepStrictEqual(idsOf(busy), ["7.1"])
    assert.deepStrictEqual(advance([], 3100).perSecond, { granted: 90, released: 90, expired: 0 })
    const calm = advance(grantsAndReleases(1, 900), 6300)
    assert.isNull(calm.perSecond)
    assert.deepStrictEqual(idsOf(calm).slice(0, 3), ["901.1", "900.1", "7.1"])
  })

  it("the event window does not parse events that it will not show", () => {
    const parse = vi.spyOn(JSON, "parse")
    makeEventWindow(10)([...grantsAndReleases(50), event("expired", 7)], 0)
    assert.lengthOf(parse.mock.calls, 1)
    parse.mockRestore()
  })
})
