/**
 * The properties of admission control (`docs/adr/0021-admission-control.md`):
 *
 * 1. Below 70% of the capacity, it is invisible. Compared with an unlimited window, no further call fails, and the p99
 *    is within a quarter if a warm call was queued. From a second after a stall has drained, nothing is rejected.
 * 2. Above the capacity, no bystander loses a lock or its place, no election occurs, and the backlog drains.
 * 3. When a node is idle, its counters are zero.
 *
 * A lost lock or place, a backlog that does not drain and a wrong counter are bugs on any seed. The other violations
 * are statistical: the window reacts to estimates, which a rare sequence of latencies can mislead.
 */
import { Effect, Record } from "effect"
import { defaultWindowSize, type WindowSize } from "../../../src/node/admission/Window.ts"
import { targetMillis } from "../../../src/node/admission/WindowEstimator.ts"
import { type Call, type Observations, runLoad } from "./LoadRun.ts"
import { isOverload, type LoadScenario, scale, warmUpMillis } from "./LoadScenario.ts"

export const scaled: WindowSize = Record.map({ ...defaultWindowSize }, (size) => size / scale)
export const unlimited: WindowSize = Record.map(scaled, () => Infinity)

export interface Violations {
  readonly bugs: ReadonlyArray<string>
  readonly statistical: ReadonlyArray<string>
}

/** Maps the description of a violation to whether its property holds. */
type Checks = Readonly<Record<string, boolean>>

const failing = (checks: Checks): ReadonlyArray<string> => Object.keys(Record.filter(checks, (holds) => !holds))

/** Returns a description of each violation. */
export const violationsOf = Effect.fnUntraced(function*(scenario: LoadScenario, size: WindowSize = scaled) {
  const run = yield* runLoad(scenario, size)
  const { always, usually } = isOverload(scenario)
    ? protection(scenario, run)
    : invisibility(scenario, run, run.queuedAtMillis > -Infinity ? yield* runLoad(scenario, unlimited) : run)
  const idle = { [`an idle node has the counters ${run.counters.join()}`]: run.counters.every((count) => count === 0) }
  return { bugs: failing({ ...always, ...idle }), statistical: failing(usually) } satisfies Violations
})

/**
 * Omits the start of a load and its first wave, which enlarge the window. A window that started at its maximum would
 * not delay those calls, but would violate the second property.
 */
const warmAtMillis = ({ load, renewalMillis }: LoadScenario): number =>
  warmUpMillis + (load === "waves" ? 2 * renewalMillis : 1_500)

const warmCalls = (scenario: LoadScenario, { calls }: Observations) =>
  calls.filter(({ atMillis }) => atMillis >= warmAtMillis(scenario))

const withOpens = ({ calls, opens }: Observations): ReadonlyArray<Call> => [...calls, ...opens]

const invisibility = (scenario: LoadScenario, run: Observations, control: Observations) => {
  const { latency } = scenario
  const stallEndsAt = latency.atMillis + latency.stallMillis
  const queuedInStall = withOpens(run).filter(({ atMillis }) => atMillis < stallEndsAt)
  const drainedAt = Math.max(stallEndsAt, ...queuedInStall.map(({ atMillis, millis }) => atMillis + millis))
  const rejections = run.rejections.filter((at) => latency.kind !== "stalled" || at >= drainedAt + 1_000).length
  const [failed, failedAnyway] = [failuresIn(withOpens(run)).length, failuresIn(withOpens(control)).length]
  const [p99, unlimitedP99] = [p99Of(warmCalls(scenario, run)), p99Of(warmCalls(scenario, control))]
  const [coldP99, unlimitedColdP99] = [p99Of(run.calls), p99Of(control.calls)]
  // Slow commits settle into one of several stable patterns, whose latencies differ by half, also without a window. A
  // different pattern is therefore not the window's fault if the window has delayed no warm call.
  const hasDelayedWarmCall = run.queuedAtMillis >= warmAtMillis(scenario)
  const [lost, lostAnyway] = [lossesIn(run), lossesIn(control)]
  const usually = {
    [`${rejections} requests were rejected`]: rejections === 0,
    [`${failed} calls failed, against ${failedAnyway}`]: failed <= failedAnyway,
    [`the p99 is ${p99} ms, against ${unlimitedP99} ms`]: !hasDelayedWarmCall || p99 <= 1.25 * unlimitedP99,
    [`with the start, the p99 is ${coldP99} ms, against ${unlimitedColdP99} ms`]:
      coldP99 <= 1.25 * unlimitedColdP99 + targetMillis.max
  }
  return { always: { [`${lost} calls lost a lock or a place, against ${lostAnyway}`]: lost <= lostAnyway }, usually }
}

const protection = ({ load, loadMillis, utilization }: LoadScenario, run: Observations) => {
  const failures = failuresIn(run.bystanderCalls)
  // Sessions that are opened this fast overshoot the capacity before the node can tell them from a wave of renewals.
  const mayExpire = load === "sessions" && utilization > 2
  const lost = failuresIn(run.calls).filter((tag) => tag !== "Overloaded" && !(mayExpire && tag === "SessionExpired"))
  const drainMillis = run.drainedAtMillis - warmUpMillis
  const always = {
    [`bystanders failed with ${failures.join()}`]: failures.length === 0,
    [`${lost.length} calls of the load failed with ${lost[0]}`]: lost.length === 0,
    [`the backlog took ${drainMillis} ms to drain`]: drainMillis <= utilization * loadMillis / 0.4
  }
  return { always, usually: { [`${run.elections} elections occurred`]: run.elections === 0 } }
}

const failuresIn = (calls: ReadonlyArray<Call>) => calls.flatMap(({ failure }) => failure ?? [])

const lossesIn = (run: Observations): number =>
  failuresIn([...withOpens(run), ...run.bystanderCalls]).filter((tag) => tag !== "Overloaded").length

const p99Of = (calls: ReadonlyArray<Call>): number =>
  calls.map(({ millis }) => millis).toSorted((a, b) => a - b)[Math.floor(0.99 * calls.length)]!
