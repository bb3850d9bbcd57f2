/** Tests the refusal of sessions on a node that renewals keep busy. `AdmissionControl.test.ts` covers late renewals. */
import { assert, it } from "@effect/vitest"
import { Flow } from "../../../src/node/admission/Flow.ts"
import { sampleMillis, SessionRefusal } from "../../../src/node/admission/SessionRefusal.ts"

it.each([
  [0.7, 3_000, 900, true],
  [0.45, 3_000, 900, false],
  [0.7, 3_000, 1_100, false],
  [1, 1_900, 0, false]
])(
  "at a utilization of %d with %d renewals and %d other requests, their sender is briefly refused: %s",
  (utilization, renewals, others, isRefused) => {
    let now = 0
    const refusal = new SessionRefusal(() => utilization * now)
    const [heavy, light] = [new Flow(), new Flow()]
    for (let at = 0; at < renewals + others; at++) refusal.received(at === 0 ? light : heavy, at < renewals, now)
    refusal.received(light, false, now += sampleMillis)
    assert.deepStrictEqual(
      [refusal.refuses(heavy, now + sampleMillis), refusal.refuses(light, now), refusal.refuses(heavy, 3 * now)],
      [isRefused, false, false]
    )
  }
)
