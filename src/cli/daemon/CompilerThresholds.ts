/**
 * Makes V8 optimize a node's code sooner while the node has time to spare.
 *
 * V8 compiles a function with TurboFan after thousands of complete runs, which takes many minutes at low load. A busy
 * node keeps V8's defaults: it soon reaches them where that matters, and compiling all its other functions would take
 * the CPU from its requests. The thresholds affect the whole process, so only `holdfast start` sets them.
 */
import { Effect } from "effect"
import { performance } from "node:perf_hooks"
import { setFlagsFromString } from "node:v8"
import * as CoalescedTimers from "../../time/CoalescedTimers.ts"

export interface Compiler {
  /** The total time for which the event loop has been idle. */
  readonly idleMillis: () => number
  readonly setEager: (isEager: boolean) => void
}

/** V8 has no function that reads or resets a flag. */
const major = Number.parseInt(process.versions.node)
const turbofanDefault = major >= 26 ? 16_000 : major >= 24 ? 10_000 : 3_000

export const flagsFor = (isEager: boolean): ReadonlyArray<string> => [
  `--invocation-count-for-maglev=${isEager ? 20 : 400}`,
  `--invocation-count-for-turbofan=${isEager ? 200 : turbofanDefault}`,
  `--minimum-invocations-after-ic-update=${isEager ? 20 : 500}`
]

/** Controls this process's compilers. V8 rereads the flags whenever a function starts to count toward a tier. */
const processCompiler: Compiler = {
  idleMillis: () => performance.nodeTiming.idleTime,
  setEager: (isEager) => setFlagsFromString(flagsFor(isEager).join(" "))
}

/**
 * Checks the load periodically. Never completes. Node advises against changing flags, and only new code gains, so each
 * return to the defaults doubles the idle time that precedes the next change.
 */
export const watch = Effect.fnUntraced(function*(compiler: Compiler = processCompiler): Effect.fn.Return<never> {
  const nextPollIsIdle = Effect.suspend(() => {
    const before = compiler.idleMillis()
    return Effect.map(CoalescedTimers.pause(pollMillis), () => compiler.idleMillis() - before >= idleMillisMin)
  })
  for (let idlePollsMin = 1;; idlePollsMin *= 2) {
    for (let idlePolls = 0; idlePolls < idlePollsMin;) idlePolls = (yield* nextPollIsIdle) ? idlePolls + 1 : 0
    compiler.setEager(true)
    while (yield* nextPollIsIdle);
    compiler.setEager(false)
  }
})

const [pollMillis, idleMillisMin] = [1_000, 750]
