/**
 * A few seconds of `npm run chaos`: real processes and, where the machine permits, real partitions. The history of
 * client responses must be linearizable.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { cause } from "../chaos/Chaos.ts"
import { format } from "../chaos/Report.ts"

const seconds = 12
/** A busy machine is slow to restart nodes. */
const timeoutMillis = 240_000

describe("A cluster under fault injection", () => {
  it.live(
    `the cluster's history is linearizable over ${seconds} seconds of injected faults`,
    () =>
      Effect.gen(function*() {
        const run = yield* cause({ minutes: seconds / 60, nodes: 3, seed: "ci", gauges: false })
        assert.match(format(run), /\nClean: nothing was found$/)
        assert.isAbove([...run.actions.values()].reduce((sum, { done }) => sum + done, 0), 0)
      }),
    timeoutMillis
  )
})
