/**
 * Makes V8 optimize a node's code sooner.
 *
 * V8 compiles a function with TurboFan after about 3,000 complete runs. A node at low load needs many minutes for that,
 * and meanwhile takes half as long again for each request. The thresholds are set at runtime because a container or
 * service may start `node` without flags. They affect the whole process, so only `holdfast start` sets them.
 */
import { Effect } from "effect"
import { setFlagsFromString } from "node:v8"

export const lower: Effect.Effect<void> = Effect.sync(() => {
  setFlagsFromString("--invocation-count-for-maglev=20")
  setFlagsFromString("--invocation-count-for-turbofan=200")
  setFlagsFromString("--minimum-invocations-after-ic-update=20")
})
