/**
 * Shrinks a failing scenario by removing nodes, clients, faults and network errors for as long as it still violates the
 * same invariant. The result contains only what is needed to reproduce the failure.
 */
import { Effect } from "effect"
import { unpacedMax } from "../../src/node/requests/RenewalPace.ts"
import type { Fault } from "../../src/sim/FaultSchedule.ts"
import type * as Core from "../../src/sim/Scenario.ts"

/** A scenario of either harness. */
type Scenario = Omit<Core.Scenario, "faults"> & { readonly faults: ReadonlyArray<Fault<string>> }

/** Returns the violation that a scenario causes, or null. */
export type Breaks<S = Core.Scenario> = (scenario: S) => Effect.Effect<string | null>

/** The smallest failing scenario that `triesMax` runs find. */
export const shrink = Effect.fnUntraced(function*<S extends Scenario>(scenario: S, breaks: Breaks<S>, triesMax = 400) {
  const rule = yield* breaks(scenario)
  if (rule === null) return scenario
  const kind = kindOf(rule)
  let left = triesMax
  const isSame: IsSame<S> = (smaller) => {
    if (left === 0) return Effect.succeed(false)
    left -= 1
    return Effect.map(breaks(smaller), (broken) => broken !== null && kindOf(broken) === kind)
  }
  let best = scenario
  for (let isSmaller = true; isSmaller;) {
    const smaller = yield* fewerFaults(yield* calmer(best, isSame), isSame)
    isSmaller = smaller !== best
    best = smaller
  }
  return best
})

/**
 * Extracts the invariant's name, which precedes the first colon. Numbers are masked, because the violating node may
 * change.
 */
const kindOf = (rule: string): string => (rule.split(":")[0] ?? rule).replaceAll(/\d+/g, "N")

type IsSame<S> = (smaller: S) => Effect.Effect<boolean>

type Step = (scenario: Scenario) => Partial<Scenario>

/** The shrinking steps, each of which removes or simplifies one part of a scenario. */
const steps: ReadonlyArray<Step> = [
  ({ clients }) => ({ clients: { ...clients, count: 0 } }),
  ({ clients }) => ({ clients: { ...clients, count: Math.floor(clients.count / 2) } }),
  ({ clients }) => ({ clients: { ...clients, count: Math.max(0, clients.count - 1) } }),
  ({ clients }) => ({ clients: { ...clients, locks: 1 } }),
  ({ clients }) => ({ clients: { ...clients, cancelRate: 0, pauseRate: 0, vanishRate: 0 } }),
  ({ clients }) => ({ clients: { ...clients, powerRate: 0 } }),
  ({ clients }) => ({ clients: { ...clients, lossRate: 0, duplicateRate: 0 } }),
  ({ voters }) => ({ voters: Math.max(1, voters - 2) }),
  () => ({ spares: 0 }),
  () => ({ hasLongLists: false }),
  () => ({ learners: 0 }),
  () => ({ changeMillis: 0 }),
  () => ({ snapshotMillis: 0 }),
  () => ({ huntsLeaders: false }),
  () => ({ clockSpread: 0 }),
  () => ({ killRate: 0 }),
  () => ({ moveRate: 0 }),
  () => ({ unpacedMax }),
  () => ({ lossRate: 0 }),
  () => ({ duplicateRate: 0 }),
  () => ({ lateRate: 0 }),
  () => ({ halfOpenRate: 0 }),
  () => ({ transferLossRate: 0 }),
  () => ({ installCrashRate: 0 }),
  () => ({ startMillisMax: 0 }),
  () => ({ syncMillisMax: 0 }),
  ({ faultyMillis }) => ({ faultyMillis: Math.ceil(faultyMillis / 2) }),
  ({ faultyMillis }) => ({ faultyMillis: Math.ceil(faultyMillis * 0.8) })
]

const calmer = Effect.fnUntraced(function*<S extends Scenario>(scenario: S, isSame: IsSame<S>) {
  let best = scenario
  for (const step of steps) {
    const smaller = within({ ...best, ...step(best) })
    const isSmaller = JSON.stringify(smaller) !== JSON.stringify(best)
    if (isSmaller && (yield* isSame(smaller))) best = smaller
  }
  return best
})

/** Drops faults scheduled after the fault phase, which have no effect. */
const within = <S extends Scenario>(scenario: S): S => ({
  ...scenario,
  faults: scenario.faults.filter(({ atMillis }) => atMillis < scenario.faultyMillis)
})

/** Removes ever smaller groups of faults, down to single ones. */
const fewerFaults = Effect.fnUntraced(function*<S extends Scenario>(scenario: S, isSame: IsSame<S>) {
  let best = scenario
  for (let size = Math.ceil(best.faults.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = 0; from < best.faults.length;) {
      const faults = [...best.faults.slice(0, from), ...best.faults.slice(from + size)]
      const smaller = { ...best, faults }
      if ((yield* isSame(smaller))) best = smaller
      else from += size
    }
  }
  return best
})
