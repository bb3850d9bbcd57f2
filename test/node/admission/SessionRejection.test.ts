/** Tests session rejection on a node that renewals keep busy. `AdmissionControl.test.ts` covers late renewals. */
import { assert, it } from "@effect/vitest"
import { Flow } from "../../../src/node/admission/Flow.ts"
import { sampleMillis, SessionRejection } from "../../../src/node/admission/SessionRejection.ts"

it.each([
  [0.7, 3_000, 900, true],
  [0.45, 3_000, 900, false],
  [0.7, 3_000, 1_100, false],
  [1, 1_900, 0, false]
])(
  "at a utilization of %d with %d renewals and %d other requests, their sender is briefly rejected: %s",
  (utilization, renewals, others, isRejected) => {
    let now = 0
    const rejection = new SessionRejection(() => utilization * now)
    const [heavy, light] = [new Flow(), new Flow()]
    for (let at = 0; at < renewals + others; at++) rejection.received(at === 0 ? light : heavy, at < renewals, now)
    rejection.received(light, false, now += sampleMillis)
    assert.deepStrictEqual(
      [rejection.rejects(heavy, now + sampleMillis), rejection.rejects(light, now), rejection.rejects(heavy, 3 * now)],
      [isRejected, false, false]
    )
  }
)
